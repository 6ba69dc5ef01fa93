using RaftKv.Consensus;
using RaftKv.Scheduling;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>The replica of one group as its node sees it, whatever the state machine is.</summary>
internal interface IReplica : IDisposable
{
    /// <summary>The consensus core.</summary>
    Raft Raft { get; }

    /// <summary>Whether the replica has stopped.</summary>
    bool IsStopped { get; }

    /// <summary>Describes the fault that has stopped the replica; <see langword="null"/>: there is none.</summary>
    string? Fault { get; }

    /// <summary>The service that the replica runs for.</summary>
    IReplicaOwner Owner { get; }

    /// <summary>Tells of changes of the role and the members.</summary>
    ReplicaNotices Notices { get; }

    /// <summary>Runs work that no caller awaits. Its failure stops the replica.</summary>
    BackgroundWork Background { get; }

    /// <summary>The last entry that the state machine has applied.</summary>
    LogIndex Applied { get; }

    /// <summary>Says whether the state can be used.</summary>
    StateTracker State { get; }

    /// <summary>See <see cref="ServerStatus.Hashes"/>.</summary>
    IReadOnlyList<StateHash> StateHashes { get; }

    /// <summary>See <see cref="RaftOptions.ElectionTimeout"/>.</summary>
    TimeSpan ElectionTimeout { get; }

    /// <summary>The age of the oldest write that is not durable.</summary>
    TimeSpan DiskDelay { get; }

    /// <summary>Says whether the replica keeps up with its leader.</summary>
    ReplicaCondition Condition { get; }

    /// <summary>Keeps the facts about the other members.</summary>
    MemberTable Members { get; }

    /// <summary>Decides to whom the replica hands over.</summary>
    LeadershipPolicy Leadership { get; }

    /// <summary>Lets callers wait while the replica hears no leader.</summary>
    LeaderSilence Silence { get; }

    /// <summary>The entries that the replica keeps on the disk for followers.</summary>
    LogSpill Spill { get; }

    /// <summary>Keeps the replica within the space of its disk.</summary>
    IReplicaDisk Disk { get; }

    /// <summary>Whether a change of the leader would cost a follower that restarts a large snapshot.</summary>
    bool KeepsEntriesForFollower { get; }

    /// <inheritdoc cref="DroppedEntries.Fault"/>
    string? CommandFault { get; }

    /// <inheritdoc cref="DroppedEntries.Warning"/>
    string? CommandWarning { get; }

    /// <inheritdoc cref="CommitStall.Describe"/>
    string? DescribeStall(GroupId group);

    /// <summary>Handles a message from another node.</summary>
    void Receive(in Message message);

    /// <summary>Handles another node's message about a command.</summary>
    void Receive(NodeId from, CommandMessage message);

    /// <summary>See <see cref="Input.Gone"/>.</summary>
    void Gone(NodeId server);

    /// <summary>See <see cref="Input.LinkBusy"/>.</summary>
    void LinkBusy(NodeId peer, Term term);

    /// <summary>Stops the replica because of a fault. The node must stop, too.</summary>
    void Fail(Exception fault);

    /// <summary>Leaves the cluster to the other members for good, and keeps the state readable.</summary>
    void Withdraw();

    /// <summary>Begins a snapshot if the log takes more than its part of the process's memory.</summary>
    void TrimLog();

    /// <summary>Waits for a read barrier; see <see cref="Replica{TResult}.ReadAsync"/>.</summary>
    Task<ReadOutcome> ReadAsync(bool byLease = false);

    /// <summary>
    /// Reads a piece of a snapshot that contains the entry at this index. If the given snapshot is gone, it reads a
    /// newer one from offset 0.
    /// </summary>
    /// <returns>The piece; <see langword="null"/>: the snapshot is not ready yet. Ask again.</returns>
    /// <exception cref="Storage.DiskFullException">The disk has no room for the snapshot.</exception>
    Task<InstallSnapshot?> ReadSnapshotAsync(SnapshotRequest request);

    /// <summary>Transfers leadership; see <see cref="Replica{TResult}.TransferAsync"/>.</summary>
    Task<TransferStatus> TransferAsync(NodeId target);

    /// <summary>Changes the members; see <see cref="Replica{TResult}.ChangeMembershipAsync"/>.</summary>
    Task<ProposalOutcome<Configuration>> ChangeMembershipAsync(IReadOnlyList<MemberChange> changes, bool force);
}
