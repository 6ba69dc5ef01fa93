using System.Buffers.Binary;
using System.Security.Cryptography;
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
        var id = OfRequest(command.ClientId, command.RequestId);
        return command with { Request = command.Request with { Lease = id } };
    }

    /// <summary>The id for a grant that is in the log without one, as in old logs.</summary>
    public static long AtIndex(LogIndex index, ClientId client) =>
        PositiveAndOdd(HashMixer.Mix(client.Value, (ulong)index.Value));

    /// <summary>
    /// Derives the id of a lease from its request. It is a hash, because other users see the id and must not learn the
    /// session.
    /// </summary>
    public static long OfRequest(ClientId client, RequestId request)
    {
        Span<byte> bytes = stackalloc byte[2 * sizeof(ulong)];
        BinaryPrimitives.WriteUInt128LittleEndian(bytes, new UInt128(client.Value, request.Value));
        return PositiveAndOdd(BinaryPrimitives.ReadUInt64LittleEndian(SHA256.HashData(bytes)));
    }

    private static long PositiveAndOdd(ulong hash) => (long)(hash >> 1) | 1;
}
