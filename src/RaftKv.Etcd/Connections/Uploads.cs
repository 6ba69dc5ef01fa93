using RaftKv.Etcd.Calls;
using RaftKv.Scheduling;

namespace RaftKv.Etcd.Connections;

/// <summary>
/// Admits the long requests of a member in two steps, each with a line of waiters. A request first gets room for its
/// bytes, and then, when it is complete, room to be decoded. The steps have separate limits, so slow uploads never keep
/// a complete request from running. Any thread may use this class.
/// </summary>
/// <param name="memory">The account of the node.</param>
/// <param name="stallTimeout">See <see cref="Rpc.RpcOptions.StallTimeout"/>.</param>
/// <param name="time">The clock. Any thread must be able to use it.</param>
internal sealed class Uploads(MemoryAccount memory, TimeSpan stallTimeout, TimeProvider time)
{
    /// <summary>A waiter outlasts the stalled uploads before it.</summary>
    private const int TimeoutsOfWaiter = 2;

    /// <summary>Thousands of calls may be refused together, and each search visits all uploads.</summary>
    private static readonly TimeSpan _searchInterval = TimeSpan.FromMilliseconds(50);

    private readonly Lock _gate = new();
    private readonly HashSet<Upload> _uploads = [];
    private readonly HashSet<PortConnection> _waiting = [];
    private readonly WaitingLine _toArrive = new(time, TimeoutsOfWaiter * stallTimeout);
    private readonly WaitingLine _toDecode = new(time, TimeoutsOfWaiter * stallTimeout);
    private MemoryHold? _borrower;
    private MemoryHold? _overtaker;
    private Upload? _beyondLimit;
    private long _bytes;
    private long _searchedAt;

    /// <summary>Whether complete requests wait for room, which no other long one may then take.</summary>
    public bool AreWaitingToDecode => !_toDecode.IsEmpty;

    /// <summary>Up to two long requests may borrow the memory of small work, so unread answers stop no put.</summary>
    private long FreeBytesForOne => memory.FreeBytesForWork(isSmall: !memory.IsHeapFull);

    /// <summary>The memory that is free when the calls in progress have ended.</summary>
    private long FreeBytesLater => FreeBytesForOne + memory.BytesOf(MemoryUse.Requests)
        + memory.BytesOf(MemoryUse.Answers) + memory.BytesOf(MemoryUse.Events);

    private long LargeShare => memory.Policy.LargeShareOf(MemoryUse.Requests);

    /// <summary>Follows an upload until <see cref="Remove"/>.</summary>
    public Upload Add(PortConnection connection)
    {
        var upload = new Upload(connection, time);
        lock (_gate)
            _uploads.Add(upload);
        return upload;
    }

    public void Remove(Upload upload)
    {
        lock (_gate)
        {
            _uploads.Remove(upload);
            Resize(upload, 0);
            if (_beyondLimit == upload)
                _beyondLimit = null;
        }
    }

    /// <summary>Reserves the bytes of an upload, if there is room. A new upload overtakes none that waits.</summary>
    /// <remarks>An upload of unknown length calls this as it grows. The waiters may need it to end.</remarks>
    public bool TryReserve(Upload upload, long bytes) =>
        (upload.Bytes > 0 || _toArrive.IsEmpty) && TryGrant(upload, bytes);

    /// <summary>Waits for room for the bytes of an upload.</summary>
    /// <returns>False if it must be refused.</returns>
    /// <remarks>
    /// Its unread bytes use the window of its connection. So only one upload of a connection waits, which leaves the
    /// rest of the window to the renewals, unlocks and admitted uploads of that connection.
    /// </remarks>
    public async Task<bool> WaitToArriveAsync(
        Upload upload, long bytes, PortConnection connection, CancellationToken cancellationToken)
    {
        lock (_gate)
        {
            var isFull = (long)_waiting.Count * AdmittingTransport.ReadAheadBytes >= memory.Policy.WaitingUploadBytes;
            if (isFull || !_waiting.Add(connection))
                return false;
        }

        using var unread = new MemoryHold(memory, MemoryUse.Connections);
        unread.Resize(AdmittingTransport.ReadAheadBytes);
        try
        {
            return await WaitAsync(_toArrive, () => TryGrant(upload, bytes), MayArriveLater, cancellationToken);
        }
        finally
        {
            lock (_gate)
                _waiting.Remove(connection);
        }

        bool MayArriveLater() => Volatile.Read(ref _bytes) + FreeBytesLater >= WithCopies(bytes);
    }

    /// <summary>Waits until a call with a complete request has so much memory.</summary>
    /// <returns>False if it must be refused.</returns>
    public Task<bool> WaitToDecodeAsync(Upload upload, MemoryHold call, long bytes, CancellationToken cancellationToken)
    {
        if (TryOvertake(upload, call, bytes))
            return Task.FromResult(true);
        return WaitAsync(
            _toDecode, () => call.TryResize(bytes) || TryBorrow(upload, call, bytes),
            () => bytes <= Math.Min(LargeShare, FreeBytesLater + upload.Bytes), cancellationToken);
    }

    /// <summary>Ends the uploads whose clients have stopped. Call this when another call lacks memory.</summary>
    public void EndStalled()
    {
        lock (_gate)
        {
            if (time.GetElapsedTime(_searchedAt) < _searchInterval)
                return;
            _searchedAt = time.GetTimestamp();
            foreach (var upload in _uploads)
                upload.EndIfStalled(stallTimeout);
        }
    }

    private static long WithCopies(long bytes) => HttpCall.CopiesOfRequest * bytes;

    private Task<bool> WaitAsync(
        WaitingLine line, Func<bool> tryTake, Func<bool> mayFitLater, CancellationToken cancellationToken)
    {
        return line.WaitAsync(TakeOrEndStalled, mayFitLater, cancellationToken);

        bool TakeOrEndStalled()
        {
            if (tryTake())
                return true;
            EndStalled();
            return false;
        }
    }

    /// <summary>A borrower has shrunk when its call has ended.</summary>
    private static bool IsBorrowing(MemoryHold? call) => call is { Bytes: > MemoryAccount.SmallBytes };

    /// <summary>Only the first waiter calls this.</summary>
    private bool TryBorrow(Upload upload, MemoryHold call, long bytes)
    {
        lock (_gate)
        {
            if (IsBorrowing(_borrower) || !TryLend(upload, call, bytes))
                return false;
            _borrower = call;
            return true;
        }
    }

    /// <summary>
    /// A borrower keeps its turn while its answer waits for slow readers, however few bytes it has. So one request
    /// that is much longer may use the bytes that it leaves. The waiters lose no turn by that.
    /// </summary>
    private bool TryOvertake(Upload upload, MemoryHold call, long bytes)
    {
        lock (_gate)
        {
            var isMuchLonger = IsBorrowing(_borrower) && bytes > 2 * _borrower!.Bytes;
            if (!isMuchLonger || IsBorrowing(_overtaker) || !TryLend(upload, call, bytes))
                return false;
            _overtaker = call;
            return true;
        }
    }

    private bool TryLend(Upload upload, MemoryHold call, long bytes)
    {
        // The bytes that have arrived are one of the copies, so they pass from the upload to the call.
        var freeBytes = Math.Min(FreeBytesForOne + upload.Bytes, LargeShare - memory.BytesOf(MemoryUse.Requests));
        if (bytes - call.Bytes > freeBytes)
            return false;
        call.Resize(bytes);
        Resize(upload, 0);
        return true;
    }

    /// <summary>
    /// An upload leaves the node enough memory to decode it. One at a time may exceed the limit, because uploads that
    /// fill it before any is complete would otherwise wait for each other.
    /// </summary>
    private bool TryGrant(Upload upload, long bytes)
    {
        lock (_gate)
        {
            if (!HasRoom(upload, bytes))
            {
                var isAnotherBeyond = _beyondLimit is { } other && other != upload && !HasRoom(other, other.Bytes);
                if (isAnotherBeyond || WithCopies(bytes) - upload.Bytes > FreeBytesForOne)
                    return false;
                _beyondLimit = upload;
            }

            Resize(upload, bytes);
            return true;
        }
    }

    private bool HasRoom(Upload upload, long bytes) => bytes - upload.Bytes <= memory.Policy.UploadBytes - _bytes
        && WithCopies(bytes) - upload.Bytes <= memory.FreeBytesForWork(isSmall: false);

    private void Resize(Upload upload, long bytes)
    {
        memory.Add(MemoryUse.Connections, bytes - upload.Bytes);
        _bytes += bytes - upload.Bytes;
        upload.Bytes = bytes;
    }
}
