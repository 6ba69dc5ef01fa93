using RaftKv.Consensus;
using RaftKv.Scheduling;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>
/// The service that a replica runs for, such as the store. The replica and its node ask it everything that
/// <see cref="IStateMachine{TResult}"/> does not tell. The defaults are the answers for a user's own state machine.
/// </summary>
internal interface IReplicaOwner
{
    /// <summary>The owner of a replica that only has a state machine.</summary>
    static IReplicaOwner None { get; } = new NoOwner();

    // Applying

    /// <summary>The share of each turn that pays for applying; <see langword="null"/>: there is no limit.</summary>
    TurnShare? ApplyShare => null;

    /// <summary>Whether another thread uses the state, so no entry may be applied. A turn follows its end.</summary>
    bool IsWorkerBusy => false;

    /// <summary>Begins what a paused command needs of the disk; <see langword="null"/>: nothing.</summary>
    Task? BeginDiskWait(IEnumerable<ReadOnlyMemory<byte>> laterCommands) => null;

    /// <summary>Names the call of the user's code behind which reads wait; <see langword="null"/>: none.</summary>
    string? WhyReadsWait => null;

    /// <summary>Says that the user's code waits for disk space; <see langword="null"/> if it does not.</summary>
    string? LackOfSpace => null;

    /// <summary>Says that a follower lacks the memory for more commands; <see langword="null"/>: no.</summary>
    string? LackOfMemory => null;

    /// <summary>
    /// The last committed entry that a follower's watches and stale reads may show. Later ones need no
    /// <see cref="CommitNotice"/>.
    /// </summary>
    LogIndex LastVisible(LogIndex commit) => commit;

    /// <summary>Waits until no call of the state machine runs any more. The replica has stopped by then.</summary>
    Task WaitForCallsAsync() => Task.CompletedTask;

    // The log and snapshots

    /// <summary>Whether a snapshot is due, however short the log is.</summary>
    bool WantsSnapshot => false;

    /// <summary>Whether clients may soon need the memory that the log takes.</summary>
    bool IsMemoryShort => false;

    /// <summary>The length of a full snapshot; <see langword="null"/> if only a snapshot can tell it.</summary>
    long? SnapshotBytes => null;

    /// <summary>The part of that snapshot that the leader may give up when disk space is short.</summary>
    long CompactableBytes => 0;

    /// <summary>Whether an operator can free disk space by deleting keys.</summary>
    bool HasKeys => false;

    /// <summary>Whether the state must not grow, because its values find no room on the disk.</summary>
    bool IsScratchFull => false;

    /// <summary>Tries again to move those values to the disk.</summary>
    void RetryScratch()
    {
    }

    /// <summary>Whether the state may be wrong, so that only a lack of memory justifies a snapshot.</summary>
    bool KeepsLog => false;

    /// <summary>The last entry that no follower may get once a snapshot covers it; zero if there is none.</summary>
    LogIndex LastObsolete => LogIndex.Zero;

    /// <summary>Whether the replica must call <see cref="DropState"/> before it restores a snapshot.</summary>
    bool HoldsOneState => false;

    /// <summary>Frees the old state. The snapshot that replaces it is complete, verified and durable by then.</summary>
    void DropState() => throw new NotSupportedException();

    /// <summary>Cuts the whole state without forgetting its changes; <see langword="null"/>: it cannot.</summary>
    IOptionalCut? CutOptional() => null;

    /// <summary>Waits until a cut of the state machine is ready to be written.</summary>
    /// <returns>False if it cannot be written. Then the log must stay.</returns>
    ValueTask<bool> WaitUntilWritableAsync(ISnapshotCut cut) => new(true);

    /// <summary>Records the memory that the log takes now. It is 0 once the replica has stopped.</summary>
    void CountLogMemory(long bytes)
    {
    }

    // Members and status

    /// <summary>Whether clients wait for changes of the state. They cannot tell that it is outdated.</summary>
    bool HasWaitingClients => false;

    /// <summary>The protocol version that the log has recorded, and so every member needs; 0: none.</summary>
    int RecordedProtocol => 0;

    /// <summary>How the state differs from a leader's, or why it cannot be saved. Either rules out a backup.</summary>
    string? Difference => null;

    /// <summary>Whether the state differs from that of the others, so that this replica answers nobody.</summary>
    bool Differs => false;

    /// <summary>Whether this leader knows that a member has little memory for the state to grow.</summary>
    bool IsShortOfMemory(NodeId member) => false;

    /// <summary>Whether the state grows without a member, which has no memory for it.</summary>
    bool IsLeftBehind(NodeId member) => false;

    /// <summary>Lets the leader record the present members' version, before a change adds an unknown member.</summary>
    void RecordFormat()
    {
    }

    /// <summary>Says how much memory a learner lacks for the state; <see langword="null"/> if it has enough.</summary>
    string? WhyTooSmall(Hello learner) => null;

    /// <summary>Adds the owner's figures and warnings to a status.</summary>
    ServerStatus CompleteStatus(ServerStatus status) => status;

    private sealed class NoOwner : IReplicaOwner;
}
