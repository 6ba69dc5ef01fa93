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
    private readonly List<Persister> _recovered = [];

    private ClusterRecovery(NodeStorage storage, Member self, ulong founding) =>
        (_storage, _self, Founding) = (storage, self, founding);

    /// <summary>The groups that are not added yet.</summary>
    public IReadOnlyCollection<GroupId> Groups => [.. _storage.Unopened];

    /// <inheritdoc cref="ReplicaOptions.AcceptRefusedThroughEntry"/>
    public long AcceptRefusedThroughEntry { get; set; }

    /// <summary>The fingerprint of the new cluster.</summary>
    internal ulong Founding { get; }

    /// <summary>Members that join the new cluster need ids above this one.</summary>
    internal int HighestId { get; private set; }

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
            Configuration.RestoredFounding(entropy.NextUInt64()));

    /// <summary>Takes a snapshot of everything in a group's log.</summary>
    /// <param name="group">The group.</param>
    /// <param name="machine">The group's state machine in its initial state.</param>
    /// <exception cref="IOException">The disk fails or is damaged, or the node was never a member.</exception>
    /// <exception cref="InvalidDataException">The state machine refuses a command, which may be committed.</exception>
    public Task AddAsync<TResult>(GroupId group, IStateMachine<TResult> machine) =>
        AddMachineAsync(group, new LoopMachine<TResult>(machine), CallerKnowsItsData);

    /// <summary>Like <see cref="AddAsync"/>. The guard throws if the data is of another kind of machine.</summary>
    internal async Task AddMachineAsync<TResult>(
        GroupId group, IReplicaMachine<TResult> machine, Func<Recovered, Task> requireOwnData)
    {
        var stored = await _storage.OpenGroupAsync(group, FirstStart.Refused);
        var (persister, state) = stored;
        _recovered.Add(persister);
        await requireOwnData(stored);
        var members = await StoredMembers.ReadAsync(stored, command => ForeignCommand.WhyUnreadable(machine, command));
        var (_, last, old) = members;
        if (old.Members.Count == 0)
            throw NeverAMember(_self.Id);
        HighestId = Math.Max(HighestId, old.HighestId.Value);
        if (members.Unreadable.FirstOrDefault(entry => entry.Index.Value > AcceptRefusedThroughEntry) is { } refused)
            throw ReplayCheck<TResult>.Refusal(refused.Index, refused.Problem, members.Unreadable[^1].Index);
        await StoredState.ReplayAllAsync(stored, machine);
        await StoredState.ReplaceAsync(
            persister, new SnapshotId(last.Next, state.HardState.Term.Next),
            new Configuration([_self], old.HighestId, Founding), machine.Cut());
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

    internal static IOException NeverAMember(NodeId node) =>
        new($"{node.Name} was never a cluster member: there is nothing to recover.");

    /// <summary>The machine of a public caller may be a store, or of any other kind.</summary>
    private static Task CallerKnowsItsData(Recovered data) => Task.CompletedTask;
}
