using System.Diagnostics.CodeAnalysis;
using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>
/// A replicated state machine whose calls may be slow, such as a database. Elections, replication and other groups go
/// on while a call runs. Like an <see cref="IStateMachine{TResult}"/>, it must be deterministic.
/// </summary>
/// <typeparam name="TResult">The type of the results of commands and queries.</typeparam>
/// <remarks>
/// The asynchronous methods run one at a time, so they need no locks. On a real machine they run on the thread pool,
/// and may block. In a <c>SimWorld</c> they run on the node's loop. Each start begins with <see cref="ClearAsync"/>.
/// The token of a call is cancelled when the replica stops. An exception stops the replica, except in a query.
/// </remarks>
[SuppressMessage("ApiDesign", "RS0030", Justification = "The streams lead to the user's code, and to no file.")]
public interface IAsyncStateMachine<TResult>
{
    /// <summary>
    /// The approximate size of the state in bytes, which decides how often a snapshot is worthwhile. It is read after
    /// each batch. With the default of 0, a snapshot is assumed to be cheap.
    /// </summary>
    long StateBytes => 0;

    /// <summary>
    /// A hash of the state, with which <c>client status</c> compares the replicas. It is read after each batch. With
    /// the default of 0, nothing is compared.
    /// </summary>
    ulong StateHash => 0;

    /// <summary>
    /// Whether the running call waits, because the machine's own files have met a full disk. The server then hands its
    /// leadership over, fails its health check, and answers its callers at once, so that they try another server. It
    /// reads this on its loop during a call, so the answer must be quick, and safe for any thread.
    /// </summary>
    bool WaitsForDiskSpace => false;

    /// <summary>
    /// Makes the state empty, and deletes any of its files that are still on the disk. This is the first call at each
    /// start. The newest snapshot and the log then rebuild the state.
    /// </summary>
    ValueTask ClearAsync(CancellationToken cancellationToken);

    /// <summary>Applies the next committed command. Its changes need not be durable, because the log is.</summary>
    ValueTask<TResult> ApplyAsync(LogIndex index, ReadOnlyMemory<byte> command, CancellationToken cancellationToken);

    /// <summary>
    /// Ends a batch of one or more commands, for example by committing their transaction. No caller gets a result
    /// before that, and no query, cut or restore runs within a batch. Each server has its own batches, so the state and
    /// the results must not depend on where they end. A batch gets no end if the replica stops.
    /// </summary>
    ValueTask EndBatchAsync(CancellationToken cancellationToken) => ValueTask.CompletedTask;

    /// <summary>
    /// Answers a query without changing the state. Commands wait meanwhile. An exception fails only this query.
    /// </summary>
    ValueTask<TResult> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellationToken);

    /// <summary>
    /// Captures the whole state for a snapshot. The replica reads the stream while later commands and queries run, so
    /// those must not change its bytes. It disposes the stream between two calls, and before the next cut or restore.
    /// </summary>
    /// <remarks>
    /// Flush each writer before you return. A stream that stands at its end is read from its beginning.
    /// Two cuts without a command between them must be equal. If equal states of different replicas give different
    /// bytes, the transfer of a snapshot starts again after a change of the leader.
    /// </remarks>
    ValueTask<Stream> CutAsync(CancellationToken cancellationToken);

    /// <summary>Replaces the whole state by the bytes of a cut. The stream cannot seek, and has no length.</summary>
    ValueTask RestoreAsync(Stream snapshot, CancellationToken cancellationToken);

    /// <summary>
    /// Why this program cannot apply a command; <see langword="null"/> if it can. A server asks before it stores a
    /// command, on its loop and also during another call. So the answer must be quick, and depend on the command only.
    /// A server stops before a committed command that it refuses, so check only the format here, and no limits.
    /// </summary>
    string? WhyUnreadable(ReadOnlyMemory<byte> command) => null;
}
