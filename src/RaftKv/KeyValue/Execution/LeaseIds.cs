using RaftKv.Consensus;

namespace RaftKv.KeyValue;

/// <summary>Chooses the id of a lease whose caller names none. It is positive and odd.</summary>
internal static class LeaseIds
{
    /// <summary>
    /// Writes the id into a grant that the leader proposes. A session can outlive a restore, after which the indexes of
    /// the log repeat. Its request numbers do not, so the owner of a lost lease cannot renew or revoke a new one.
    /// </summary>
    public static KvCommand Assign(KvCommand command)
    {
        if (command.Request is not { Operation: KvOperation.GrantLease, Lease: 0 })
            return command;
        // The complement is no index, so the id differs from those of AtIndex.
        var id = Of(command.ClientId, ~command.RequestId.Value);
        return command with { Request = command.Request with { Lease = id } };
    }

    /// <summary>The id for a grant that is in the log without one, as older leaders propose it.</summary>
    public static long AtIndex(LogIndex index, ClientId client) => Of(client, (ulong)index.Value);

    private static long Of(ClientId client, ulong number) => (long)(HashMixer.Mix(client.Value, number) >> 1) | 1;
}
