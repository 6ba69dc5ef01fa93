using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>Tests a replica with linearizable reads, one at a time. All times are in ticks.</summary>
/// <remarks>
/// A test costs a round of heartbeats. So there is one per election timeout at most, and only while the replica has
/// clients, lags, or is in doubt. A client's own read serves as the test, if there is one.
/// </remarks>
internal sealed class ReadTest(IReplica replica, Raft raft, long startedAt)
{
    private Task<ReadOutcome>? _running;
    private Task<ReadOutcome>? _offered;
    private long _begunAt = startedAt - raft.Options.ElectionTimeout.Ticks;
    private bool _takesOffer;
    private bool _hasClient;

    /// <summary>An entry that was known to be committed at a time, until the replica has applied it.</summary>
    private (LogIndex Index, long At) _awaited;

    /// <summary>A leader's clients stay whatever a test shows.</summary>
    public bool HasClients => raft.Role != Role.Leader && (_hasClient || replica.Owner.HasWaitingClients);

    private long Timeout => raft.Options.ElectionTimeout.Ticks;

    /// <summary>Notes a client whose call makes no read, so that a test follows soon.</summary>
    public void NoteClient() => _hasClient = true;

    /// <summary>Offers a read that has just begun as the next test.</summary>
    public void Offer(Task<ReadOutcome> read)
    {
        if (_takesOffer)
            _offered ??= read;
    }

    /// <summary>The earliest time for the next test.</summary>
    public long NextAt(bool isInDoubt) => _running is not null
        ? long.MaxValue
        : _begunAt + (isInDoubt ? raft.Options.HeartbeatInterval.Ticks : Timeout);

    /// <summary>Makes the offered read the test, if there is one.</summary>
    public bool TryBeginOffered(long now)
    {
        if (_offered is null)
            return false;
        Begin(_offered, now);
        return true;
    }

    /// <summary>Begins a read of its own, if a test is due and has a reason.</summary>
    public bool TryBegin(long now, bool isInDoubt, LogIndex committed)
    {
        if (replica.Applied >= _awaited.Index)
            _awaited = (committed, now);
        var isDue = now >= NextAt(isInDoubt) && raft.ExpectsChanges;
        var begins = isDue && (isInDoubt || HasClients || now - _awaited.At >= Timeout);
        if (begins)
            Begin(replica.ReadAsync(), now);
        _takesOffer = isDue && !begins && raft.Role != Role.Leader;
        return begins;
    }

    /// <summary>Whether the test has just passed. A read that passes late says nothing about the present.</summary>
    public bool TakeSuccess(long now)
    {
        if (_running is not { IsCompleted: true } ended)
            return false;
        _running = null;
        return ended.Result.Status == ReadStatus.Ready && now - _begunAt < Raft.TimeoutsOfCondition * Timeout;
    }

    private void Begin(Task<ReadOutcome> read, long now)
    {
        _running = read;
        _begunAt = now;
        _offered = null;
        _hasClient = false;
    }
}
