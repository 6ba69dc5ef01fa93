using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>
/// Estimates how many bytes of entries keep the links to a majority full, without a long queue on them. All times are
/// in ticks.
/// </summary>
/// <remarks>
/// It times one heartbeat round after another. A round waits behind entries on a link, but never long for a disk. So
/// slow disks, which need large batches, get no limit. A long link gets none either, because the target includes its
/// round trip. A round that takes twice the target halves the window, and one that takes half of it doubles the window.
/// <para>
/// A late round may also mean a longer round trip, as when the nearest follower stops. A smaller window is no remedy
/// for that. So whenever the window has shrunk a lot, the links are drained, and the round trip is measured again.
/// </para>
/// </remarks>
internal sealed class LinkWindow(Raft raft)
{
    /// <summary>How often a lasting backlog is drained to measure the round trip, which may have grown.</summary>
    private const int HeartbeatsPerPeriod = 128;

    /// <summary>A round can be quick by luck, when the entries before it have nearly arrived.</summary>
    private const double MostGrowth = 2;

    /// <summary>On a steady link, the window swings by less than this factor.</summary>
    private const int SuspectShrinkage = 4;

    private Term _term;
    private long _lastRound;
    private Sample? _sample;
    private long _roundTrip;
    private long? _periodOfRoundTrip;
    private Drain? _drain;
    private long _neededAt;

    /// <summary>The largest window since the round trip was last measured.</summary>
    private long _peakBytes;

    /// <summary>The window; <see cref="long.MaxValue"/> without a backlog.</summary>
    public long Bytes { get; private set; } = long.MaxValue;

    public bool IsLimited => Bytes < long.MaxValue;

    /// <summary>Whether writes must wait until a round has begun on empty links.</summary>
    public bool IsDraining => _drain is not null;

    /// <summary>A round that travels with entries waits for their flush, but only until the next heartbeat.</summary>
    private long Target => 2 * (_roundTrip + raft.Options.HeartbeatInterval.Ticks);

    /// <summary>All groups of a node share its links and its clock, so they drain together.</summary>
    private long Period => raft.Now / (HeartbeatsPerPeriod * raft.Options.HeartbeatInterval.Ticks);

    private bool IsRoundTripInDoubt => _periodOfRoundTrip != Period || Bytes <= _peakBytes / SuspectShrinkage;

    /// <summary>Looks at the core after a turn as the leader.</summary>
    public void Update(bool hasWaitingWrites)
    {
        if (raft.Term != _term)
            Restart();
        if (_sample is { } sample)
            Judge(sample);
        if (raft.Rounds.Last != _lastRound)
            OnRoundBegun();

        if (hasWaitingWrites)
            _neededAt = raft.Now;
        if (raft.Now - _neededAt > 2 * Target)
            RemoveLimit();
        _peakBytes = Math.Max(_peakBytes, Bytes);
        if (IsLimited && hasWaitingWrites && IsRoundTripInDoubt)
            _drain ??= new Drain(raft.LastIndex, raft.Now, raft.BacklogBytes);
        raft.HasFullLinks = IsLimited;
    }

    private void Restart()
    {
        _term = raft.Term;
        _lastRound = 0;
        _sample = null;
        RemoveLimit();
    }

    private void RemoveLimit()
    {
        Bytes = long.MaxValue;
        _drain = null;
    }

    private void OnRoundBegun()
    {
        _lastRound = raft.Rounds.Last;
        var isAlone = raft.CommitIndex >= (_drain?.LastIndex ?? raft.LastIndex);
        var endsDrain = isAlone && IsDraining;
        if (_sample is not null && !endsDrain)
            return;
        if (raft.Rounds.Confirmed < _lastRound)
            _sample = new Sample(_lastRound, raft.Now, raft.BacklogBytes, isAlone, endsDrain ? _drain : null);
        if (isAlone)
        {
            _periodOfRoundTrip = Period;
            _peakBytes = Bytes;
            _drain = null;
        }
    }

    private void Judge(Sample sample)
    {
        var time = Math.Max(1, raft.Now - sample.BegunAt);
        var fittingBytes = FittingBytes(sample.BytesAhead, time);
        var leastBytes = raft.Options.Sizes.LeastLinkWindowBytes;
        // A late round counts before its response, or the writers would refill a long backlog meanwhile.
        if (time > Target && sample.BytesAhead >= leastBytes)
        {
            Bytes = Math.Clamp(fittingBytes, leastBytes, Bytes);
            _neededAt = raft.Now;
        }

        if (raft.Rounds.Confirmed < sample.Round)
            return;
        _sample = null;
        if (time <= Target)
            Bytes = Math.Max(Bytes, fittingBytes);
        var formerTarget = Target;
        _roundTrip = Math.Min(time, sample.IsAlone ? raft.Options.ElectionTimeout.Ticks : _roundTrip);
        // The window has shrunk for a target that even empty links hardly meet. The drain shows what they can carry.
        if (sample.After is { } drain && _roundTrip > formerTarget / 2)
            Bytes = Math.Max(Bytes, FittingBytes(drain.Bytes, sample.BegunAt - drain.BegunAt));
    }

    /// <summary>The window that meets the target, if so many bytes have taken so long.</summary>
    private long FittingBytes(long bytes, long time) => (long)(bytes * Math.Min(MostGrowth, (double)Target / time));

    private readonly record struct Sample(long Round, long BegunAt, long BytesAhead, bool IsAlone, Drain? After);

    private sealed record Drain(LogIndex LastIndex, long BegunAt, long Bytes);
}
