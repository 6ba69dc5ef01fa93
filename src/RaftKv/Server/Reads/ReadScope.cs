using System.Diagnostics.CodeAnalysis;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Scheduling;

namespace RaftKv.Server;

/// <summary>
/// Owns all that one read holds from one turn to the next: its permits, its memory, and its claim on the history.
/// Disposing it releases everything. A read that ends in its first slice needs none.
/// </summary>
internal sealed class ReadScope(
    ReadGate gate, KvStateMachine machine, MemoryAccount memory, RefusalCounts refusals, IClientFlow? client)
    : IDisposable
{
    private MemoryHold? _memory;
    private LoopSemaphore[] _permits = [];
    private ReaderBacklog? _backlog;
    private CancellationTokenRegistration? _onStateEnd;

    /// <summary>The execution that the next slice resumes. It pins the history.</summary>
    public KvExecution? Paused { get; set; }

    /// <summary>The cold bytes that the next slice needs.</summary>
    [AllowNull]
    public ColdReads Cold { get => field ??= new(); set; }

    /// <summary>The most memory that the changes of one revision may take in a reply.</summary>
    public long MostEventBytes => memory.ShareOf(MemoryUse.Events);

    /// <summary>
    /// Waits for the connection, and then for the permits, so that a slow client holds no permit. A read that must wait
    /// gives up its <see cref="Paused"/> execution, and begins again afterwards.
    /// </summary>
    public async ValueTask AcquirePermitsAsync(KvRequest request)
    {
        if (client?.EnterReplyQueue() is { } front)
        {
            Abandon();
            await front;
        }

        _permits = gate.PermitsFor(request);
        foreach (var semaphore in _permits)
        {
            if (semaphore.Acquire(client?.Connection) is not { } permit)
                continue;
            Abandon();
            await permit;
        }

        if (Paused is not null)
            BeginBacklog();
    }

    /// <summary>Waits for the bytes that the last slice has missed, if any.</summary>
    /// <inheritdoc cref="LoadQueue.TryLoadAsync" path="/returns"/>
    public ValueTask<bool> TryLoadAsync(CancellationToken cancellationToken) =>
        gate.Loads.TryLoadAsync(Cold, client, cancellationToken);

    /// <inheritdoc cref="ReadGate.NextSliceAsync"/>
    public ValueTask<bool> NextSliceAsync(TurnShare share, CancellationToken cancellationToken = default) =>
        gate.NextSliceAsync(share, client, queue: null, cancellationToken);

    /// <summary>Sets the memory of the read's result, if the node has that much. Less is always granted.</summary>
    public bool TryReserve(long bytes) => (_memory ??= new MemoryHold(memory, MemoryUse.Answers)).TryResize(bytes);

    /// <summary>Like <see cref="TryReserve"/>, for a read that cannot go on without the memory.</summary>
    /// <returns>The refusal; <see langword="null"/> if the memory is reserved.</returns>
    public KvReply? ReserveOrRefuse(long bytes) =>
        TryReserve(bytes) ? null : refusals.Busy(RefusalCause.AnswerMemory, "other large replies fill the memory");

    /// <summary>Limits the compacted history that is kept for the read from now on, unless it is limited.</summary>
    public ReaderBacklog BeginBacklog() => _backlog ??= new ReaderBacklog(machine);

    /// <summary>Checks the backlog, and begins it if necessary. Call this before each slice.</summary>
    /// <returns>Why the read must end; <see langword="null"/> if it may go on.</returns>
    public string? WhyTooSlow()
    {
        var problem = BeginBacklog().WhyTooLarge();
        if (problem is not null)
            refusals.Add(RefusalCause.SlowRead);
        return problem;
    }

    /// <summary>Ends the read when its state gives way to a snapshot. Only the first call counts.</summary>
    public void OnStateEnd(Action end, CancellationToken stateEnds) => _onStateEnd ??= stateEnds.Register(end);

    /// <summary>Gives up the <see cref="Paused"/> execution and its history.</summary>
    public void Abandon()
    {
        Paused?.Slices.Release();
        Paused = null;
        Cold = null;
        _backlog = null;
    }

    public void Dispose()
    {
        Abandon();
        _onStateEnd?.Unregister();
        _memory?.Dispose();
        foreach (var semaphore in _permits)
            semaphore.Release();
        _permits = [];
    }
}
