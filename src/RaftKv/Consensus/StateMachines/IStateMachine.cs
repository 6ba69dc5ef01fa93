namespace RaftKv.Consensus;

/// <summary>
/// A replicated state machine (paper §2): the same commands in the same order lead to the same state on every replica.
/// So it must depend only on its commands and its state, not on clocks, random numbers or the node's identity.
/// </summary>
/// <typeparam name="TResult">The type of a command's result. It need not be encoded if no client wants it.</typeparam>
/// <remarks>
/// Called on the node's loop only, one call at a time. A start applies the log again, and restores nothing before the
/// first snapshot. So the machine must begin empty, even if it keeps its state on a disk.
/// </remarks>
public interface IStateMachine<TResult>
{
    /// <summary>Applies the next committed command. Called in index order, and again after a restart.</summary>
    /// <remarks>A command that you keep may hold a shared array of 4 KiB in memory. Copy it to avoid that.</remarks>
    /// <exception cref="InvalidDataException">
    /// The command is malformed. The node must stop, because skipping the command would make replicas differ.
    /// </exception>
    TResult Apply(LogIndex index, ReadOnlyMemory<byte> command);

    /// <summary>
    /// Why this program cannot apply a command; <see langword="null"/> if it can. A server asks before it stores a
    /// command, so that bytes from an intruder or from a newer release do not stop it later. The answer must depend on
    /// the command only, and cost little: it is asked for each command. By default, every command is accepted.
    /// A server stops before a committed command that it refuses, so check only the format here, and no limits.
    /// </summary>
    string? WhyUnreadable(ReadOnlyMemory<byte> command) => null;

    /// <summary>
    /// Answers a query from the current state without changing it. After a read barrier, the answer is linearizable.
    /// </summary>
    /// <exception cref="InvalidDataException">The query is malformed.</exception>
    TResult Query(ReadOnlyMemory<byte> query);

    /// <summary>
    /// The approximate size of the state in bytes. Equal states must return equal numbers. The next snapshot waits
    /// until the log has grown in proportion, so that a large state is not written again and again. With the default of
    /// 0, a snapshot is assumed to be cheap.
    /// </summary>
    long StateBytes => 0;

    /// <summary>
    /// A hash of the state. Equal states must return equal hashes, so that <c>client status</c> can compare the
    /// replicas. It must cost little. With the default of 0, nothing is compared.
    /// </summary>
    ulong StateHash => 0;

    /// <summary>
    /// Starts a consistent view of the whole state, which is written piece by piece while further commands are applied.
    /// Equal states must write equal bytes. At most one cut is open at a time.
    /// </summary>
    ISnapshotCut Cut();

    /// <summary>
    /// Whether <see cref="CutChanges"/> can be called. With the default, every snapshot contains the whole state.
    /// </summary>
    bool CanCutChanges => false;

    /// <summary>
    /// Starts a consistent view of what has changed since the last cut or restore. Otherwise like <see cref="Cut"/>.
    /// </summary>
    ISnapshotCut CutChanges() => throw new NotSupportedException();

    /// <summary>
    /// Starts to replace the whole state. Until <see cref="ISnapshotRestore.Complete"/>, only queries are called, and
    /// they see the old state. If the restore fails, the node stops.
    /// </summary>
    ISnapshotRestore BeginRestore();
}

/// <summary>A consistent view of a state.</summary>
public interface ISnapshotCut : IDisposable
{
    /// <summary>
    /// Writes the next piece, or nothing yet. The node's loop waits for this call, so a piece should have some ten
    /// kilobytes at most, or a single item.
    /// </summary>
    /// <returns>Whether there is more to write.</returns>
    bool WriteNext(System.Buffers.IBufferWriter<byte> writer);
}

/// <summary>Restores a state from a snapshot.</summary>
public interface ISnapshotRestore
{
    /// <summary>Reads the next bytes. They may end anywhere and are valid during the call only.</summary>
    /// <exception cref="InvalidDataException">The bytes are malformed.</exception>
    void Read(ReadOnlySpan<byte> bytes);

    /// <summary>
    /// Called after all bytes of a cut, if those of <see cref="IStateMachine{TResult}.CutChanges"/> follow. This may
    /// happen several times.
    /// </summary>
    /// <exception cref="InvalidDataException">The content so far is incomplete.</exception>
    void BeginChanges() => throw new NotSupportedException();

    /// <summary>Replaces the state after all bytes have been read.</summary>
    /// <exception cref="InvalidDataException">The content is incomplete or inconsistent.</exception>
    void Complete();
}
