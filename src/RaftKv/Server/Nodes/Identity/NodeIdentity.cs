using RaftKv.Consensus;
using RaftKv.Storage;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>
/// The cluster to which a node belongs, as its <see cref="Configuration.Founding"/>. A node with data belongs to the
/// cluster that the data names. A blank node belongs to the first caller that passes its guard, and stores
/// the fingerprint with the first entry or snapshot that it gets.
/// </summary>
/// <param name="replicas">The running replicas of the node.</param>
/// <param name="mayJoin">The guard of a blank node.</param>
internal sealed class NodeIdentity(IReadOnlyCollection<IReplica> replicas, JoinGuard mayJoin)
{
    private ulong _stored;
    private ulong _adopted;
    private bool _hasUnreadData;

    // The fingerprint that a file says, because the group that gave it may be deleted or start late; 0: none.
    private ulong _kept;

    // A store with shards has none, because all its groups have the same founders.
    private FingerprintFile? _file;

    /// <summary>The fingerprint in the node's data; 0 if it has none, or has not read it yet.</summary>
    public ulong Stored => _stored != 0 ? _stored : _stored = FindInReplicas();

    /// <summary>The fingerprint that other servers must have; 0 if it is unknown.</summary>
    public ulong Required => Stored != 0 ? _stored : _adopted;

    /// <summary>
    /// Notes whether the node has data, before any group is opened. Groups with different founders have different
    /// fingerprints. So a node keeps the one that it has stored, whichever of its groups starts first.
    /// </summary>
    public async Task OpenedAsync(NodeStorage storage, IncarnationFile life, bool hasShards)
    {
        _hasUnreadData = storage.Unopened.Any(storage.HasEntries);
        _file = hasShards ? null : storage.Fingerprint;
        if (!_hasUnreadData)
            await ForgetAsync();
        _kept = _file is { Value: not 0 } ? _file.Value : life.HasOutlivedFirstGroup ? life.Founding : 0;
        if (life.Founding == 0 || storage.Unopened.Count < 2 || !storage.HasEntries(GroupId.First))
            return;
        try
        {
            // A recovery may have outdated the file.
            if ((await StoredMembers.PeekAsync(storage, GroupId.First)).Founding == life.Founding)
                _stored = life.Founding;
        }
        catch (CorruptStorageException)
        {
            // The start of the first group reports the damage. The other groups do not need its data.
        }
    }

    /// <summary>
    /// Reads the fingerprint from another group's data if a blank group is about to start. For example, the controller
    /// is blank on a node that has joined a sharded store.
    /// </summary>
    public async Task BeforeStartAsync(NodeStorage storage, GroupId group)
    {
        if (!_hasUnreadData || storage.HasEntries(group))
            return;
        foreach (var other in storage.Unopened.Where(storage.HasEntries).Take(1).ToArray())
        {
            if (_stored == 0)
                _stored = FingerprintFrom(await StoredMembers.PeekAsync(storage, other));
            _hasUnreadData = false;
        }
    }

    /// <summary>Notes that a replica has started.</summary>
    public void Started(IReplica replica)
    {
        _hasUnreadData &= replica.Raft.Log.LastIndex == LogIndex.Zero;
        // A group that joins learns its founding late. A leader shows that the other nodes accept this fingerprint.
        replica.Notices.Changed += () =>
        {
            if (replica.Raft.Leader != NodeId.None && replica.Raft.Configuration.Founding is not 0 and var founding
                && founding != Stored)
                replica.Background.Run(_ => KeepAsync());
        };
    }

    /// <summary>
    /// Stores the fingerprint before the node adds a group that may have another one, or deletes a group. The next
    /// start then does not depend on which groups it finds, or on their order.
    /// </summary>
    public Task KeepAsync() => _file is null || Stored == 0 ? Task.CompletedTask : _file.StoreAsync(Stored);

    /// <summary>Deletes the stored fingerprint of a node that has no data any more.</summary>
    public Task ForgetAsync() => _file?.StoreAsync(0) ?? Task.CompletedTask;

    /// <summary>
    /// Whether the node may handle a message of a server. The connection has compared the server's fingerprint with
    /// <see cref="Required"/>, which proves nothing until the node has read its data.
    /// </summary>
    public bool Admit(Hello sender, IncarnationStamp stamp)
    {
        if (replicas.Count == 0 || _hasUnreadData)
            return false;
        if (Required != 0)
            return true;
        if (!mayJoin(sender.Address, sender.Founding, stamp.IsBound ? stamp.Incarnation : 0))
            return false;
        _adopted = sender.Founding;
        return true;
    }

    private ulong FindInReplicas()
    {
        foreach (var replica in replicas)
        {
            if (replica.Raft.Configuration.Founding != 0)
                return FingerprintFrom(replica.Raft.Configuration);
        }

        return 0;
    }

    /// <summary>A recovery gives all groups a new fingerprint, which replaces any earlier one.</summary>
    private ulong FingerprintFrom(Configuration group) =>
        group.IsRestored ? group.Founding : _kept != 0 ? _kept : _adopted != 0 ? _adopted : group.Founding;
}
