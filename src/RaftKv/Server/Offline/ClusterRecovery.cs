using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Storage;

namespace RaftKv.Server;

/// <summary>
/// Makes a cluster of one member from the data of one node, after a majority of the old cluster is lost for good.
/// Writes that this node never received are lost, even if clients were told that they succeeded.
/// </summary>
/// <remarks>
/// Add every group of the node, and then complete the recovery. Until then, the node's old data does not change. The
/// new cluster has a new <see cref="Configuration.Founding"/>, so it and members of the old one refuse each other.
/// </remarks>
public sealed class ClusterRecovery : IDisposable
{
    private readonly NodeStorage _storage;
    private readonly Member _self;
    private readonly ulong _founding;
    private readonly List<Persister> _recovered = [];

    private ClusterRecovery(NodeStorage storage, Member self, ulong founding) =>
        (_storage, _self, _founding) = (storage, self, founding);

    /// <summary>The groups that are not added yet.</summary>
    public IReadOnlyCollection<GroupId> Groups => _storage.Unopened;

    /// <summary>Opens the data of a stopped node.</summary>
    /// <param name="clusterId">The cluster's name. It does not change.</param>
    /// <param name="self">The node and its new address.</param>
    /// <param name="storage">Settings of the node's log.</param>
    /// <param name="disk">The node's disk. No one else may use it at the same time.</param>
    /// <param name="entropy">Creates the new cluster's fingerprint.</param>
    /// <exception cref="IOException">
    /// The disk fails, is empty or damaged, or belongs to another node or cluster.
    /// </exception>
    public static async Task<ClusterRecovery> OpenAsync(
        string clusterId, Member self, StorageOptions storage, IDisk disk, IEntropy entropy) => new(
            await NodeStorage.OpenAsync(disk, storage, new StorageIdentity(clusterId, self.Id), isNew: false),
            self with { Role = MemberRole.Voter },
            entropy.NextUInt64() | 1);

    /// <summary>
    /// Takes a snapshot of everything in a group's log. Commands that the state machine cannot read are left out;
    /// <see cref="StoredMembers.Unreadable"/> lists them.
    /// </summary>
    /// <param name="group">The group.</param>
    /// <param name="machine">The group's state machine in its initial state.</param>
    /// <exception cref="IOException">The disk fails or is damaged, or the node was never a member.</exception>
    public async Task AddAsync<TResult>(GroupId group, IStateMachine<TResult> machine)
    {
        var (persister, state) = await _storage.OpenGroupAsync(group, FirstStart.Refused);
        _recovered.Add(persister);
        var (old, last) = await ReplayAsync(persister, state, machine);
        if (old.Members.Count == 0)
            throw new IOException($"{_self.Id.Name} was never a cluster member: there is nothing to recover.");
        var term = state.HardState.Term.Next;
        var snapshot = new SnapshotId(last.Next, term);
        using (var cut = new ReplicaCut(new Configuration([_self], old.HighestId, _founding), machine.Cut()))
            await persister.SaveSnapshotAsync(snapshot, cut, static () => Task.CompletedTask);
        persister.Append(new(1, StorageWriteKind.HardState) { HardState = new(term, NodeId.None) });
        persister.Append(new(2, StorageWriteKind.Reset) { Snapshot = snapshot });
    }

    /// <summary>Makes the node the only member of a new cluster, in all groups at once.</summary>
    /// <exception cref="InvalidOperationException">A group was not added.</exception>
    /// <exception cref="IOException">The disk fails.</exception>
    public async Task CompleteAsync()
    {
        if (Groups.Count > 0)
            throw new InvalidOperationException(
                $"Recover all groups together: {string.Join(", ", Groups)} would stay in the old cluster.");

        // One flush writes all records or none. After a crash, the directory contains the old cluster or the new one.
        await _storage.FlushAsync();
        foreach (var group in _recovered)
            await group.MaintainAsync();
    }

    /// <summary>Closes the files.</summary>
    public void Dispose()
    {
        foreach (var group in _recovered)
            group.Dispose();
        _storage.Dispose();
    }

    /// <summary>
    /// Applies the snapshot and the whole log, because clients may have been told that any of the entries succeeded.
    /// </summary>
    private static async Task<(Configuration Configuration, LogIndex Last)> ReplayAsync<TResult>(
        Persister persister, RecoveredState state, IStateMachine<TResult> machine)
    {
        var (configuration, last) = (Configuration.Empty, state.Snapshot.Index);
        if (state.Snapshot != SnapshotId.None)
        {
            var restore = new ReplicaRestore(machine.BeginRestore());
            await persister.RestoreSnapshotAsync(state.Snapshot, restore);
            configuration = restore.Configuration;
        }

        var history = new ConfigurationHistory(last, configuration);
        foreach (var entry in state.Entries.Where(entry => entry.Index > state.Snapshot.Index))
        {
            history.Append(entry);
            if (entry.Kind == EntryKind.Command && machine.WhyUnreadable(entry.Data) is null)
                machine.Apply(entry.Index, entry.Data);
            last = entry.Index;
        }

        return (history.Current, last);
    }
}
