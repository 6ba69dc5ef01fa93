using System.Diagnostics.CodeAnalysis;
using System.IO.Pipelines;
using System.Runtime.InteropServices;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Exit;
using RaftKv.Rpc;
using RaftKv.Scheduling;

namespace RaftKv.Etcd.Connections;

/// <summary>
/// A connection of the etcd port. It limits its calls in progress, and keeps each call counted until Kestrel has sent
/// its last byte. Any thread may use the members that this class adds.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The source has no timer, and its token is used after the end.")]
internal sealed class PortConnection(
    ConnectionContext context, MemoryAccount memory, RefusalCounts refusals, Uploads uploads, TimeSpan stallTimeout,
    TimeProvider time) : ClientConnection
{
    /// <summary>So many short calls of a connection never wait for a stream, and are never refused.</summary>
    public const int GuaranteedCalls = 4;

    /// <summary>
    /// While memory is short, a connection's calls may take this part of what is left. It is small, because in a full
    /// store the last of that memory would make the heap count as full, which holds back the cluster's writes.
    /// </summary>
    private const int PartOfRest = 64;

    /// <summary>The most ended calls outside the connection's share that wait for a blocked socket.</summary>
    private const int MostUnadmitted = 16;

    /// <summary>So many draining streams never hold up the input.</summary>
    private const int GuaranteedDraining = 16;

    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _inputEnded = new();

    // The calls that have ended, and whose responses are still in Kestrel.
    private readonly LinkedList<HttpCall?> _unsent = [];
    private MonitoredOutput? _output;
    private int _unsentUnadmitted;
    private int _admitted;
    private int _admittedWaiting;
    private int _waiting;
    private long _inputOnItsWayAt;
    private int _isClosing;

    /// <summary>The interval of the few waits that only a connection in trouble has.</summary>
    public static TimeSpan PollInterval { get; } = TimeSpan.FromMilliseconds(5);

    public RefusalCounts Refusals => refusals;

    public Uploads Uploads => uploads;

    /// <summary>See <see cref="ConnectionTrust.Ended"/>.</summary>
    public CancellationToken TrustEnded { get; } = context.Features.Get<ConnectionTrust>()?.Ended ?? default;

    /// <summary>The streams in Kestrel; <see langword="null"/> for HTTP/1.1.</summary>
    public ConnectionStreams? Streams { get; private set; }

    /// <summary>Bounds the pages, such as <c>/metrics</c>, that are built and not yet sent.</summary>
    public SemaphoreSlim PagePermits { get; } = new(GuaranteedCalls);

    /// <summary>When the member last held back input, or got a part of a frame. Then no upload has stalled.</summary>
    public long InputOnItsWayAt => Volatile.Read(ref _inputOnItsWayAt);

    /// <summary>Whether Kestrel can keep many streams of this connection after their calls.</summary>
    public bool IsHttp2 => _output is not null;

    /// <summary>Whether further requests must wait until Kestrel has dropped refused ones.</summary>
    public bool HasTooManyRefusals => IsBackedUp || HasTooManyDraining;

    /// <summary>Whether the client does not even read its refusals.</summary>
    public bool IsBackedUp => Volatile.Read(ref _unsentUnadmitted) >= MostUnadmitted && _output?.BlockedFor is not null;

    private bool HasTooManyDraining =>
        Streams is { Draining: > GuaranteedDraining and var draining }
        && memory.FreeBytesFor(MemoryUse.Requests, isSmall: false) < StreamBudget.StreamBytes
        && memory.FreeBytesFor(MemoryUse.Requests, isSmall: true) / PartOfRest
            < (long)draining * StreamBudget.StreamBytes;

    /// <summary>Lets Kestrel serve the connection.</summary>
    public async Task RunAsync(ConnectionDelegate serve, BlockPool blocks, StreamBudget budget)
    {
        context.Features.Set(this);
        var transport = context.Transport;
        var closed = context.ConnectionClosed;
        using var ended = new CancellationTokenSource();
        if (HttpVersions.IsHttp2(context))
        {
            // Kestrel must learn of the end from the input, after EndWaitingCallsAsync.
            context.ConnectionClosed = ended.Token;
            _output = new MonitoredOutput(transport.Output, time);
            Streams = new ConnectionStreams(budget, memory, time);
            context.Transport = new Transport(new PacedInput(transport.Input, this, Streams), _output);
            context.Features.Set<IMemoryPoolFeature>(blocks);
        }

        try
        {
            await serve(context);
        }
        finally
        {
            context.Transport = transport;
            context.ConnectionClosed = closed;
            ReleaseUnsent();
            Streams?.Dispose();
            await ended.CancelAsync();
        }
    }

    public void NoteInputOnItsWay() => Volatile.Write(ref _inputOnItsWayAt, time.GetTimestamp());

    /// <summary>Decides whether a call fits into the connection's share of the calls in progress.</summary>
    /// <remarks>
    /// A call that has waited for its stream is not refused afterwards. Otherwise a connection with many calls leaves
    /// room for another one's longest request.
    /// </remarks>
    public bool TryAdmit(HttpCall call)
    {
        var calls = Volatile.Read(ref _admitted) + 1;
        call.IsGuaranteed = calls <= GuaranteedCalls;
        call.IsAdmitted = call.IsGuaranteed
            || Streams is { IsPaced: true }
            || memory.FreeBytesFor(MemoryUse.Requests, isSmall: false) > call.MostRequestMemory
            || memory.FreeBytesFor(MemoryUse.Requests, isSmall: true) / PartOfRest >= (long)calls * HttpCall.CallBytes;
        if (call.IsAdmitted)
            Interlocked.Increment(ref _admitted);
        else
            refusals.Add(RefusalCause.ConnectionCalls);
        return call.IsAdmitted;
    }

    /// <summary>Decides whether a stream, or a call that waits for a lock, leaves room for other connections.</summary>
    public bool TryAdmitWaiting(HttpCall call)
    {
        var calls = Volatile.Read(ref _admittedWaiting) + 1;
        var bytes = (long)calls * HttpCall.WaitingCallBytes;
        call.IsAdmittedToWait = calls <= GuaranteedCalls
            || memory.FreeBytesFor(MemoryUse.Watches, isSmall: false) >= HttpCall.WaitingCallBytes
            || memory.FreeBytesFor(MemoryUse.Watches, isSmall: true) / PartOfRest >= bytes;
        if (call.IsAdmittedToWait)
        {
            Interlocked.Increment(ref _admittedWaiting);
            Streams?.BeginWaiting();
        }
        else
        {
            refusals.Add(RefusalCause.ConnectionCalls);
        }

        return call.IsAdmittedToWait;
    }

    /// <summary>Notes a call that may wait for ever, until <see cref="RemoveWaiting"/>.</summary>
    /// <returns>A token that ends when the client has left, before Kestrel learns of it.</returns>
    public CancellationToken AddWaiting()
    {
        Interlocked.Increment(ref _waiting);
        return _inputEnded.Token;
    }

    public void RemoveWaiting() => Interlocked.Decrement(ref _waiting);

    /// <summary>
    /// Ends the waiting calls in order, before Kestrel sees the end of the input. It would abort all streams at once,
    /// with several exceptions for each, which fills the thread pool for seconds.
    /// </summary>
    public async Task EndWaitingCallsAsync()
    {
        var began = time.GetTimestamp();
        await _inputEnded.CancelAsync();
        while (Volatile.Read(ref _waiting) > 0 && time.GetElapsedTime(began) < stallTimeout)
            await Task.Delay(PollInterval, time);
    }

    /// <summary>Releases a call that has ended, as soon as the connection has taken what it has written.</summary>
    public void ReleaseWhenSent(HttpCall call, PipeWriter response)
    {
        // This is the stream's last block. A response without a body gets one, too, which stays empty.
        if (!IsHttp2 || !MemoryMarshal.TryGetMemoryManager<byte, Block>(response.GetMemory(1), out var block))
        {
            Release(call);
            return;
        }

        block.Connection = this;
        lock (_gate)
        {
            block.Call.Value = call;
            _unsent.AddLast(block.Call);
            _unsentUnadmitted += call.IsAdmitted ? 0 : 1;
        }
    }

    /// <summary>Releases the call of a block, unless that has happened.</summary>
    public void OnSent(LinkedListNode<HttpCall?> node)
    {
        lock (_gate)
        {
            if (node.Value is not { } call)
                return;
            node.Value = null;
            _unsent.Remove(node);
            _unsentUnadmitted -= call.IsAdmitted ? 0 : 1;
            Release(call);
        }
    }

    /// <inheritdoc/>
    public override void CloseIfStalled()
    {
        if (!(_output?.BlockedFor >= stallTimeout) || Interlocked.Exchange(ref _isClosing, 1) == 1)
            return;
        refusals.Add(RefusalCause.StalledClient);
        context.Abort(new ConnectionAbortedException("The client does not read its answers."));
    }

    private void Release(HttpCall call)
    {
        if (call.IsAdmitted)
            Interlocked.Decrement(ref _admitted);
        if (call.IsAdmittedToWait)
            Interlocked.Decrement(ref _admittedWaiting);
        call.Release();
        Streams?.EndCall(call.IsAdmittedToWait);
    }

    private void ReleaseUnsent()
    {
        lock (_gate)
        {
            while (_unsent.First is { } first)
                OnSent(first);
        }
    }

    private sealed record Transport(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
