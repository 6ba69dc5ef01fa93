using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>
/// A state machine as its replica drives it. <see cref="LoopMachine{TResult}"/> adapts an
/// <see cref="IStateMachine{TResult}"/>, and <see cref="AsyncMachine{TResult}"/> an
/// <see cref="IAsyncStateMachine{TResult}"/>. Use it on the loop only.
/// </summary>
internal interface IReplicaMachine<TResult>
{
    /// <inheritdoc cref="IStateMachine{TResult}.StateBytes"/>
    long StateBytes { get; }

    /// <inheritdoc cref="IStateMachine{TResult}.StateHash"/>
    ulong StateHash { get; }

    /// <inheritdoc cref="IStateMachine{TResult}.CanCutChanges"/>
    bool CanCutChanges { get; }

    /// <summary>Whether commands run beside the loop. Then they can pile up, and their end asks for a turn.</summary>
    bool RunsOffLoop { get; }

    /// <summary>Whether the state is ahead of the last result that the replica has taken.</summary>
    bool IsApplying { get; }

    /// <summary>Tells when the machine waits for disk space; <see langword="null"/> if it cannot wait.</summary>
    MachineDiskWait? DiskWait { get; }

    /// <summary>The owner of a replica that runs for this machine alone.</summary>
    IReplicaOwner Owner { get; }

    /// <inheritdoc cref="IStateMachine{TResult}.WhyUnreadable"/>
    string? WhyUnreadable(ReadOnlyMemory<byte> command);

    /// <summary>Makes the state empty. This is the first call.</summary>
    Task ClearAsync();

    /// <summary>Begins or continues a command. Call it with the same entry until it succeeds.</summary>
    /// <param name="command">The entry.</param>
    /// <param name="feed">Gives the commands that may run together with it.</param>
    /// <param name="result">The result, if the command is applied in full.</param>
    bool TryApply(in LogEntry command, ICommandFeed feed, out TResult result);

    /// <summary>Applies a command while no replica runs.</summary>
    Task ApplyAsync(LogEntry command);

    /// <summary>Answers a query after a read barrier of the replica.</summary>
    Task<(ReadOutcome Outcome, TResult? Answer)> QueryAsync(
        Replica<TResult> replica, ReadOnlyMemory<byte> query, CancellationToken cancellationToken);

    /// <summary>Cuts the whole state, or its changes if <see cref="CanCutChanges"/> allows that.</summary>
    ISnapshotCut Cut(bool isChanges = false);

    /// <inheritdoc cref="IStateMachine{TResult}.BeginRestore"/>
    ISnapshotRestore BeginRestore();

    /// <summary>Cancels the running call, and lets no other one begin.</summary>
    void Close();

    /// <summary>Ends the calls, and then disposes the user's machine if it can be disposed.</summary>
    Task ReleaseAsync();
}

/// <summary>The committed commands of a replica, for a machine that applies them in batches.</summary>
internal interface ICommandFeed
{
    /// <summary>The command that may follow an entry in its batch; <see langword="null"/>: the batch ends.</summary>
    LogEntry? NextInBatch(LogIndex last);

    /// <summary>Lets the replica fetch the results.</summary>
    void BatchEnded();
}
