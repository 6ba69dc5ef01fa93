using RaftKv.Diagnostics;
using RaftKv.Etcd.Calls;
using RaftKv.Platform;
using RaftKv.Scheduling;

namespace RaftKv.Etcd.Exit;

/// <summary>
/// Admits the responses of one use, answers or events, so that those which their clients have not taken fit into the
/// memory. A call without room waits here before its response is built. Connections take turns.
/// </summary>
/// <remarks>
/// A connection that holds nothing may use the whole limit. One that holds something gets more only within its share
/// and the first half of the limit. So slow clients leave room for the first answer of every other connection.
/// Events follow the rules of the <see cref="EventRoom"/> instead.
/// </remarks>
internal sealed class ExitQueue : IDisposable
{
    /// <summary>A connection's share is this part of the limit.</summary>
    private const int Shares = 8;

    /// <summary>A share has room for so many answers of any size, so that one long list blocks no other call.</summary>
    private const int AnswersPerShare = 4;

    /// <summary>The most answers of an unknown size that are built at the same time.</summary>
    private const int MostUnknown = 4;

    /// <summary>A stream's response up to this size is never refused. The memory of the stream covers it.</summary>
    private const int ShortBytes = 8 * 1024;

    private readonly NodePlatform _platform;
    private readonly long _limit;
    private readonly int _valueBytes;
    private readonly StallMonitor _stalls;
    private readonly LinkedList<Reservation> _holders = [];

    // The connections with waiters. The one that was served last comes last.
    private readonly LinkedList<ConnectionShare> _waiting = [];
    private int _waiters;
    private int _unknown;
    private bool _admitsSoon;

    public ExitQueue(MemoryUse use, ExitMemory memory, NodePlatform platform, TimeSpan stallTimeout, EtcdLimits limits)
    {
        Use = use;
        Memory = memory;
        Room = use == MemoryUse.Events ? new EventRoom(memory, limits) : null;
        SmallBytes = limits.SmallAnswerBytes;
        _platform = platform;
        _limit = memory.LimitOf(use);
        _valueBytes = limits.MaxRequestBytes;
        _stalls = new StallMonitor(this, platform.Time, stallTimeout, limits.RequestTimeout);
    }

    public MemoryUse Use { get; }

    public ExitMemory Memory { get; }

    /// <summary>The memory of events; <see langword="null"/> in the queue of answers.</summary>
    public EventRoom? Room { get; }

    /// <inheritdoc cref="EtcdLimits.SmallAnswerBytes"/>
    public int SmallBytes { get; }

    /// <summary>The most that one call counts towards its connection's share.</summary>
    public long MostWeight => 1 + (_limit / Shares / AnswersPerShare);

    public long Now => _platform.Time.GetTimestamp();

    /// <summary>The calls that hold a reservation.</summary>
    public IEnumerable<Reservation> Holders => _holders;

    /// <summary>The connections with calls that wait.</summary>
    public IReadOnlyCollection<ConnectionShare> Waiting => _waiting;

    private int BusyStreams => _holders.Count + _waiters;

    private long Used => Memory.BytesOf(Use);

    /// <summary>Whether a flush that began at this time, and ends now, shows a slow client.</summary>
    public bool IsLongAgo(long timestamp) => _platform.Time.GetElapsedTime(timestamp) >= _stalls.ShortTimeout;

    /// <summary>Whether an answer needs no reservation.</summary>
    public bool IsSmall(AnswerSize size) => Use == MemoryUse.Answers && size.Most <= SmallBytes && !size.IsUnknown;

    /// <summary>Whether a connection's next answer would be admitted at once, whichever value it has.</summary>
    public bool HasAmpleMemory(ClientConnection connection) =>
        connection.ShareOf(Use).Holders == 0 && _waiters == 0 && Used < _limit && Memory.NodeHasMemory(_valueBytes);

    /// <summary>Grants a reservation as soon as there is room.</summary>
    /// <returns>False if the call was cancelled first, which is also how a refusal ends it.</returns>
    public ValueTask<bool> AdmitAsync(Reservation reservation, AnswerSize size)
    {
        if (TryShare(reservation, size) || (IsNext(reservation) && TryAdmit(reservation, size)))
            return new ValueTask<bool>(true);
        return WaitAsync(new ExitWaiter(reservation, size));
    }

    /// <summary>
    /// The bytes of changes that a stream may read now without a reservation. The more streams send or wait, the less
    /// each takes. A stream that has reserved gets nothing further.
    /// </summary>
    public long AllowanceOf(Reservation stream) =>
        stream.IsHeld ? 0 : Reservation.WithoutCopy(Room!.PartBeside(BusyStreams));

    /// <summary>Decides whether an answer of one page may be larger than its estimate.</summary>
    public EtcdException? RefusalOfGrowth(Reservation reservation, long growth) =>
        Used - reservation.Bytes < _limit && Memory.NodeHasMemoryForPage(growth) ? null : Memory.Refuse();

    /// <summary>Decides whether a stream may send a response that it has built without a reservation.</summary>
    public EtcdException? RefusalOfUnreserved(Reservation reservation, long bytes)
    {
        var limit = OtherHolders(reservation) == 0 ? _limit : _limit / 2;
        var isShort = bytes <= ShortBytes;
        var hasMemory = Used - reservation.Bytes < limit && Memory.NodeHasMemory(bytes);
        return isShort || hasMemory ? null : Memory.Refuse();
    }

    /// <inheritdoc cref="StallMonitor.OnRefusal"/>
    public void OnRefusal() => _stalls.OnRefusal();

    /// <summary>Records that a reservation has changed, and passes on the room that it has freed.</summary>
    public void OnChange(Reservation reservation, bool isHeld, bool wasUnknown, bool hasShrunk)
    {
        var hasEnded = reservation.IsHeld && !isHeld;
        if (hasEnded)
        {
            _holders.Remove(reservation.Node);
            reservation.Share.Holders--;
        }
        else if (isHeld && !reservation.IsHeld)
        {
            _holders.AddLast(reservation.Node);
            reservation.Share.Holders++;
        }

        var (holders, weight) = (reservation.Share.Holders, reservation.Share.Weight);
        if (Assertions.AreOn && (holders > _holders.Count || (holders == 0 && weight != 0)))
            throw Assertions.Failed($"a connection counts {holders} of {_holders.Count} calls, with {weight} bytes");
        _unknown += (reservation.IsUnknown ? 1 : 0) - (wasUnknown ? 1 : 0);
        if (hasShrunk || hasEnded || wasUnknown)
            AdmitSoon();
    }

    /// <summary>Admits the waiters that have room, one of each connection in each round.</summary>
    public void AdmitWaiters()
    {
        if (Assertions.AreOn && !_admitsSoon && _waiting.Any(share => share.Weight < share.WeightAtLastTry))
            throw Assertions.Failed("a connection has freed room, but its next call has waited for the timer");
        _admitsSoon = false;
        // A connection that is served moves to the end, so this loop meets it again.
        var next = _waiting.First;
        while (next is { } node)
        {
            next = node.Next;
            var isServed = TryServe(node.Value);
            node.Value.WeightAtLastTry = node.Value.Weight;
            if (!isServed && node.Value.Waiters.Count > 0)
                continue;
            _waiting.Remove(node);
            if (node.Value.Waiters.Count == 0)
                continue;
            _waiting.AddLast(node);
            next ??= node;
        }
    }

    public void Dispose() => _stalls.Dispose();

    private static int OtherHolders(Reservation reservation) =>
        reservation.Share.Holders - (reservation.IsHeld ? 1 : 0);

    /// <summary>Whether a call would overtake no waiter. Room that has just become free is for the waiters.</summary>
    private bool IsNext(Reservation reservation) => !_admitsSoon && reservation.Share.Waiters.Count == 0;

    private async ValueTask<bool> WaitAsync(ExitWaiter waiter)
    {
        var share = waiter.Reservation.Share;
        if (share.Waiters.Count == 0)
        {
            share.AdmittedAt = Now;
            share.WeightAtLastTry = share.Weight;
            _waiting.AddLast(share);
        }

        share.Waiters.Enqueue(waiter);
        _waiters++;
        _stalls.Start();
        if (_holders.Count == 0)
            AdmitSoon();
        using var onCancel = waiter.Reservation.Call.Cancellation.Register(() =>
        {
            waiter.TrySetResult(false);
            AdmitSoon();
        });
        return await waiter.Task;
    }

    private void AdmitSoon()
    {
        if (_admitsSoon || _waiting.Count == 0)
            return;
        _admitsSoon = true;
        _platform.Loop.Post(static queue => ((ExitQueue)queue!).AdmitWaiters(), this);
    }

    /// <summary>Removes a connection's first waiter, if it is gone, has room, or will never have any.</summary>
    private bool TryServe(ConnectionShare share)
    {
        var waiter = share.Waiters.Peek();
        if (!waiter.IsGone)
        {
            if (TryShare(waiter.Reservation, waiter.Size) || TryAdmit(waiter.Reservation, waiter.Size))
                waiter.SetResult(true);
            else if (_holders.Count == 0 && Use == MemoryUse.Answers && !Memory.NodeHasMemory(waiter.Size.Least))
                waiter.Reservation.Call.CancelSoon(Memory.Refuse());
            else
                return false;
            share.AdmittedAt = Now;
        }

        share.Waiters.Dequeue();
        _waiters--;
        return true;
    }

    /// <summary>
    /// Admits an event out of turn. A fast stream soon gives its memory back, so it divides the free bytes only with
    /// the streams of its own connection.
    /// </summary>
    private bool TryShare(Reservation stream, AnswerSize size)
    {
        if (Room is null || size.IsUnknown)
            return false;
        var others = stream.IsSlow ? BusyStreams : stream.Share.Holders;
        if (Reservation.WithCopy(size.Most) > Room.PartBeside(others))
            return false;
        stream.Admit(size.Most, isUnknown: false);
        return true;
    }

    private bool TryAdmit(Reservation reservation, AnswerSize size) =>
        Room is null ? TryAdmitAnswer(reservation, size) : TryBeginTurn(reservation, size);

    private bool TryBeginTurn(Reservation stream, AnswerSize size)
    {
        if (stream.Share.Weight > _limit / Shares || !Room!.HasTurn)
            return false;
        stream.BeginTurn();
        stream.Admit(size.Most, isUnknown: false);
        return true;
    }

    private bool TryAdmitAnswer(Reservation reservation, AnswerSize size)
    {
        if (size.IsUnknown && _unknown >= MostUnknown)
            return false;
        var isWithinLimits = IsWithinLimits(reservation);
        if (isWithinLimits && NodeHasMemory(reservation, size.Most))
        {
            reservation.Admit(size.Most, size.IsUnknown);
            return true;
        }

        // A connection's only answer may be smaller than its estimate.
        var hasMemory = size.Least == 0 || (isWithinLimits && Memory.NodeHasMemory(size.Least));
        if (reservation.Share.Holders > 0 || !hasMemory)
            return false;
        reservation.Admit(size.Least, size.IsUnknown);
        return true;
    }

    private bool NodeHasMemory(Reservation reservation, long bytes) =>
        OtherHolders(reservation) == 0 ? Memory.NodeHasMemory(bytes) : Memory.NodeHasMemoryForFurther(bytes);

    /// <summary>Whether the other calls leave room for a call, in its connection's share and in the queue.</summary>
    private bool IsWithinLimits(Reservation reservation)
    {
        var share = reservation.Share;
        var used = Used - reservation.Bytes;
        return OtherHolders(reservation) == 0
            ? used < _limit
            : used < _limit / 2 && share.Weight - reservation.Weight < _limit / Shares;
    }
}
