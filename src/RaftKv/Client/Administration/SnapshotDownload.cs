using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Wire;

namespace RaftKv.Client;

/// <summary>
/// Reads a snapshot from one server. It asks for pieces ahead, so that a long link stays full. That window grows until
/// the pieces queue, so that a narrow link keeps room for other calls. Use it on the loop.
/// </summary>
internal sealed class SnapshotDownload(
    TimeProvider time, ClerkOptions options, GroupClient store, string server, bool isBackup, CancellationToken callers)
    : IDisposable
{
    private const int MostBytesAhead = 16 * 1024 * 1024;

    /// <summary>A server that has failed for so many attempt timeouts has more than a broken connection.</summary>
    private const int AttemptsUntilSuccessor = 3;

    private readonly CancellationTokenSource _stop =
        CancellationTokenSource.CreateLinkedTokenSource(callers, store.Closing);

    // Each has a single attempt. Only the next piece is retried.
    private readonly Queue<(long Offset, Task<RpcResult> Attempt)> _ahead = [];
    private SnapshotId? _snapshot;
    private long _next;
    private long _askedUntil;
    private long _totalBytes;
    private int _pieceBytes;
    private int _window = 1;
    private TimeSpan _shortestAnswer = TimeSpan.MaxValue;

    /// <summary>Asked while the server fails. If it says yes, the download gives up before its timeout.</summary>
    public Func<Task<bool>>? HasSuccessor { get; init; }

    /// <summary>The oldest acceptable snapshot; none: the server names it after a read barrier.</summary>
    public SnapshotId AtLeast { get; init; }

    public bool IsComplete => _next > 0 && _next >= _totalBytes;

    /// <summary>Reads the next piece, or the first one of a newer snapshot.</summary>
    public async Task<InstallSnapshot> NextAsync()
    {
        store.RequireOpen();
        callers.ThrowIfCancellationRequested();
        _snapshot ??= AtLeast != SnapshotId.None ? AtLeast : (await RetryAsync(new(SnapshotId.None, 0))).Snapshot;
        AskAhead();
        var piece = await TakeAheadAsync() ?? await RetryAsync(RequestAt(_next));
        var continues = piece.Offset == _next && piece.Snapshot == _snapshot;
        if (piece.Data.IsEmpty || (piece.Offset != 0 && !continues))
            throw new ClerkUnavailableException($"{server} sent an unexpected piece: {piece}.");
        if (piece.Offset == 0)
        {
            ForgetAhead();
            _snapshot = piece.Snapshot;
            _totalBytes = piece.TotalBytes;
            _pieceBytes = piece.Data.Length;
        }

        // Pieces differ in length if the file was written with other options. Then this one fills a gap.
        if (_ahead.TryPeek(out var following) && piece.Offset + piece.Data.Length > following.Offset)
            piece = piece with { Data = piece.Data[..(int)(following.Offset - piece.Offset)] };
        _next = piece.Offset + piece.Data.Length;
        return piece;
    }

    /// <summary>Ends the requests that are still ahead. Any thread may call it.</summary>
    public void Dispose()
    {
        _stop.Cancel();
        _stop.Dispose();
    }

    private static InstallSnapshot? PieceIn(in RpcResult result) =>
        result.Reply is { Status: KvStatus.Ok, Value: { } bytes }
        && SnapshotPieceCodec.TryDecode(bytes.Span, out var piece)
            ? piece
            : null;

    private SnapshotRequest RequestAt(long offset) => new(_snapshot!.Value, offset, isBackup);

    private OperationBudget NewBudget() => store.Attempts.NewBudget(options.OperationTimeout, _stop.Token);

    /// <summary>
    /// Fills the window. The last piece waits for all others: with it, the server lets the snapshot go, and counts the
    /// backup as done.
    /// </summary>
    private void AskAhead()
    {
        _askedUntil = Math.Max(_askedUntil, _next);
        while (_ahead.Count < _window && _askedUntil + _pieceBytes < _totalBytes
            && _askedUntil - _next < MostBytesAhead)
        {
            _ahead.Enqueue((_askedUntil, AskAndAdjustWindowAsync(_askedUntil)));
            _askedUntil += _pieceBytes;
        }
    }

    private async Task<RpcResult> AskAndAdjustWindowAsync(long offset)
    {
        var began = time.GetTimestamp();
        var result = await AttemptAsync(RequestAt(offset), NewBudget());
        if (result.Reply?.Status != KvStatus.Ok)
            return result;
        var took = time.GetElapsedTime(began);
        if (took < _shortestAnswer)
            _shortestAnswer = took;
        var hasQueued = took - _shortestAnswer > options.AttemptTimeout / 2;
        var mostPieces = Math.Max(1, options.Rpc.MaxRequestsInFlight / 4);
        _window = Math.Clamp(hasQueued ? _window - 1 : _window + 1, 1, mostPieces);
        return result;
    }

    /// <returns>The next piece; <see langword="null"/> if it was not asked for, or its attempt has failed.</returns>
    private async Task<InstallSnapshot?> TakeAheadAsync()
    {
        if (!_ahead.TryPeek(out var first) || first.Offset != _next)
            return null;
        _ahead.Dequeue();
        var piece = PieceIn(await first.Attempt);
        if (piece is null)
            ForgetAhead();
        return piece;
    }

    private void ForgetAhead()
    {
        _ahead.Clear();
        _askedUntil = 0;
        _window = 1;
    }

    private Task<RpcResult> AttemptAsync(SnapshotRequest request, OperationBudget budget)
    {
        var timeout = new CallTimeout(options.AttemptTimeout)
        {
            Silence = options.AttemptTimeout,
            Longest = budget.TimeLeft,
            IsOnlyServer = true,
        };
        return store.Attempts.ChannelTo(server).CallAsync(request, timeout, budget.Stop);
    }

    private async Task<InstallSnapshot> RetryAsync(SnapshotRequest request)
    {
        var budget = NewBudget();
        var answeredAt = time.GetTimestamp();
        while (!budget.IsOver)
        {
            var result = await AttemptAsync(request, budget);
            if (PieceIn(result) is { } piece)
                return piece;
            switch (result)
            {
                case { Reply.Status: KvStatus.Busy }:
                    // The server writes the snapshot to its disk. That may take minutes, but it answers.
                    budget = NewBudget();
                    answeredAt = time.GetTimestamp();
                    break;
                case { Reply.Status: KvStatus.Rejected }:
                    throw ClerkFailures.Rejected(request, result.Reply.Result);
                case { Outcome: RpcOutcome.Refused or RpcOutcome.Rejected }:
                    throw new ClerkRefusedException(result.Reason!);
                default:
                    budget.Problems.SomeWereSent |= result.Outcome != RpcOutcome.NotSent;
                    budget.Problems.Add(server, result);
                    break;
            }

            var seemsGone = time.GetElapsedTime(answeredAt) >= AttemptsUntilSuccessor * options.AttemptTimeout;
            if (seemsGone && HasSuccessor is not null && await HasSuccessor())
                break;
            await budget.FailedAsync(pause: true);
        }

        throw ClerkFailures.GivenUp(request, budget, inDoubt: false, callers, store.Closing);
    }
}
