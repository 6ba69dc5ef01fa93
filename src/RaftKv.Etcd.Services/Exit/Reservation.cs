using RaftKv.Etcd.Calls;
using RaftKv.Scheduling;

namespace RaftKv.Etcd.Exit;

/// <summary>
/// The memory of one call's responses. It begins as an estimate, becomes the real size when they are built, and ends
/// when the connection has taken them. A stream uses it again for each flush.
/// </summary>
internal sealed class Reservation : IDisposable
{
    /// <summary>A connection copies about so much of a response at a time.</summary>
    private const int CopiedBytes = 64 * 1024;

    private readonly ExitQueue _queue;

    // The estimate, what the call holds until its end, and what it has written for the next flush.
    private long _estimate;
    private long _built;
    private long _unsent;
    private bool _isLong;
    private bool _hasSent;
    private bool _isInTurn;
    private int _progress;
    private long _sendingSince;
    private List<ReadOnlyMemory<byte>>? _longValues;

    public Reservation(ExitQueue queue, Call call)
    {
        _queue = queue;
        Call = call;
        Share = call.Connection.ShareOf(queue.Use);
        Node = new LinkedListNode<Reservation>(this);
    }

    public Call Call { get; }

    public ConnectionShare Share { get; }

    public MemoryUse Use => _queue.Use;

    /// <summary>Its place among the holders of the queue.</summary>
    public LinkedListNode<Reservation> Node { get; }

    /// <summary>Whether the call has been admitted, or has a response.</summary>
    public bool IsHeld => Node.List is not null;

    /// <summary>The memory in the node's account, including the values that other streams send too.</summary>
    public long Bytes { get; private set; }

    /// <summary>The part of <see cref="Bytes"/> that counts as a long answer: all of it, or none.</summary>
    public long LongBytes { get; private set; }

    /// <summary>The part of <see cref="Bytes"/> that counts towards the connection's share.</summary>
    /// <remarks>Of events, only those in a turn count.</remarks>
    public long Weight { get; private set; }

    /// <summary>Whether the call builds an answer of an <see cref="AnswerSize.IsUnknown"/> size.</summary>
    public bool IsUnknown { get; private set; }

    /// <summary>Whether the call has told the size of its response.</summary>
    public bool IsMeasured => _built > 0;

    /// <summary>Whether the call has a response that is counted and not sent.</summary>
    public bool HasUnsent => (_unsent > 0 || (IsMeasured && !_hasSent)) && Bytes > _queue.SmallBytes;

    /// <summary>When the client last took a part of the response; <see langword="null"/> between flushes.</summary>
    public long? TookAt { get; private set; }

    /// <summary>Whether a flush has taken long, and none has been quick in a turn since then.</summary>
    public bool IsSlow { get; private set; }

    /// <summary>The memory of responses together with the connection's copy.</summary>
    public static long WithCopy(long bytes) => bytes + Math.Min(bytes, CopiedBytes);

    /// <summary>The inverse of <see cref="WithCopy"/>.</summary>
    public static long WithoutCopy(long bytes) => Math.Max(bytes / 2, bytes - CopiedBytes);

    /// <summary>Counts a stream's next flush in that half of the <see cref="EventRoom"/> which has turns.</summary>
    public void BeginTurn()
    {
        _queue.Room!.Add(-Bytes, _isInTurn);
        _isInTurn = true;
        _queue.Room.Add(Bytes, _isInTurn);
    }

    /// <summary>Takes the room that the queue has granted.</summary>
    public void Admit(long bytes, bool isUnknown)
    {
        _estimate = bytes;
        Update(isHeld: true, isUnknown);
    }

    /// <inheritdoc cref="Call.Hold"/>
    public EtcdException? Hold(long bytes, bool isLong)
    {
        var growth = WithCopy(bytes) - Bytes;
        var refusal = isLong ? _queue.Memory.RefusalOfLong(this, bytes, growth)
            : bytes > Math.Max(_estimate, MemoryAccount.SmallBytes) + CopiedBytes ? _queue.RefusalOfGrowth(this, growth)
            : null;
        if (refusal is not null)
        {
            _queue.OnRefusal();
            return refusal;
        }

        _estimate = 0;
        _built = bytes;
        _isLong = isLong;
        Update(isHeld: bytes > 0);
        return null;
    }

    /// <summary>Counts a response that the next flush sends.</summary>
    /// <exception cref="EtcdException">The response may be refused, and there is no room for it.</exception>
    public void AddUnsent(long bytes, bool mayRefuse)
    {
        if (mayRefuse && bytes > _estimate && _queue.RefusalOfUnreserved(this, bytes) is { } refusal)
        {
            _queue.OnRefusal();
            throw refusal;
        }

        _estimate = 0;
        _unsent += bytes;
        Update(isHeld: _unsent + _built > 0);
    }

    /// <summary>Gives back the memory of a value in an unsent event, if another event has paid for it.</summary>
    public void ShareValue(ReadOnlyMemory<byte> value)
    {
        var values = _queue.Room!.Values;
        if (value.Length <= values.OwnBytes)
            return;
        (_longValues ??= []).Add(value);
        var paidBytes = values.Add(value, _isInTurn);
        Charge(-paidBytes, longBytes: 0);
        _queue.OnChange(this, isHeld: true, wasUnknown: false, hasShrunk: paidBytes > 0);
    }

    public void BeginSending()
    {
        _progress = Call.Progress;
        TookAt = _sendingSince = _queue.Now;
    }

    /// <summary>Notes whether the client has taken anything since the last look.</summary>
    public void LookAtProgress(long now)
    {
        if (TookAt is null || _progress == Call.Progress)
            return;
        _progress = Call.Progress;
        TookAt = now;
        Share.TookAt = now;
    }

    /// <summary>Releases the responses of a flush.</summary>
    public void EndSending()
    {
        NoteTaken();
        LeaveValues();
        // A short flush proves no speed, because the socket's buffer takes it at once.
        IsSlow = _queue.IsLongAgo(_sendingSince) || (IsSlow && !_isInTurn);
        _hasSent = true;
        _unsent = 0;
        Update(isHeld: IsMeasured);
    }

    /// <summary>Releases everything.</summary>
    public void Dispose()
    {
        NoteTaken();
        LeaveValues();
        _estimate = _built = _unsent = 0;
        Update(isHeld: false);
    }

    private void NoteTaken()
    {
        if (TookAt is not null && !Call.IsEnding)
            Share.TookAt = _queue.Now;
        TookAt = null;
    }

    /// <summary>Keeps the values counted that other streams still send.</summary>
    private void LeaveValues()
    {
        if (_longValues is null)
            return;
        foreach (var value in _longValues)
            Charge(_queue.Room!.Values.Remove(value, _isInTurn), longBytes: 0);
        _longValues = null;
    }

    private void Charge(long bytes, long longBytes)
    {
        _queue.Room?.Add(bytes, _isInTurn);
        _queue.Memory.Add(Use, bytes, longBytes);
    }

    private void Update(bool isHeld, bool isUnknown = false)
    {
        var bytes = isHeld ? WithCopy(_estimate + _built + _unsent) : 0;
        var longBytes = _isLong ? bytes : 0;
        var weight = Use == MemoryUse.Answers || _isInTurn ? Math.Min(bytes, _queue.MostWeight) : 0;
        Charge(bytes - Bytes, longBytes - LongBytes);
        _isInTurn &= isHeld;
        Share.Weight += weight - Weight;
        var hasShrunk = bytes < Bytes;
        Bytes = bytes;
        LongBytes = longBytes;
        Weight = weight;
        var wasUnknown = IsUnknown;
        IsUnknown = isUnknown;
        _queue.OnChange(this, isHeld, wasUnknown, hasShrunk);
    }
}
