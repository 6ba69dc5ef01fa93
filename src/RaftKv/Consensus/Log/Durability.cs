using System.Runtime.InteropServices;
using RaftKv.Diagnostics;

namespace RaftKv.Consensus;

/// <summary>
/// Tracks what was given to the storage and what is durable: the log position and the hard state of each write. A
/// truncation lowers the positions of all pending writes. Otherwise, when an old write completes, newer and different
/// entries at the same index would wrongly count as durable.
/// </summary>
internal sealed class Durability(LogIndex index, HardState hardState)
{
    // The weight of the newest duration in the average, and how many times the average a write may take before it
    // counts as stuck.
    private const int AveragedWrites = 8;
    private const int StuckFactor = 4;

    private readonly List<Position> _pending = [];
    private long _averageDelay;
    private long _completedAt = long.MinValue;
    private long _lastFlushTicks;

    /// <summary>The shorter time of the last two flushes, so that a single hang does not count.</summary>
    public long FlushTicks { get; private set; }

    /// <summary>The token of the last write.</summary>
    public long LastToken { get; private set; }

    /// <summary>The token of the last durable write.</summary>
    public long DurableToken { get; private set; }

    /// <summary>The last log index that was given to the storage.</summary>
    public LogIndex WrittenIndex { get; private set; } = index;

    /// <summary>The last hard state that was given to the storage.</summary>
    public HardState WrittenHardState { get; private set; } = hardState;

    /// <summary>The last durable index of the current log.</summary>
    public LogIndex DurableIndex { get; private set; } = index;

    /// <summary>The durable hard state.</summary>
    public HardState DurableHardState { get; private set; } = hardState;

    /// <summary>The token that a new promise must wait for; 0 if everything written is durable.</summary>
    public long Gate => LastToken == DurableToken ? 0 : LastToken;

    /// <summary>
    /// Returns the token for a write, after which the storage has the log up to <paramref name="index"/>.
    /// </summary>
    public long Write(LogIndex index, long now)
    {
        WrittenIndex = index;
        return Issue(now);
    }

    /// <summary>Returns the token for a write of <paramref name="hardState"/>.</summary>
    public long Write(HardState hardState, long now)
    {
        WrittenHardState = hardState;
        return Issue(now);
    }

    /// <summary>Records that the entries from <paramref name="index"/> on were truncated.</summary>
    public void Supersede(LogIndex index)
    {
        var kept = index.Previous;
        WrittenIndex = LogIndex.Min(WrittenIndex, kept);
        DurableIndex = LogIndex.Min(DurableIndex, kept);
        foreach (ref var position in CollectionsMarshal.AsSpan(_pending))
            position = position with { Index = LogIndex.Min(position.Index, kept) };
    }

    /// <summary>Records that all writes up to <paramref name="token"/> are durable.</summary>
    public void Complete(long token, long now)
    {
        if (token < DurableToken || token > LastToken)
        {
            throw new InvariantViolationException(
                "durable token", $"{token} reported, but {DurableToken} is durable and {LastToken} was issued last");
        }

        if (token == DurableToken)
            return;
        _averageDelay += (OldestDelay(now) - _averageDelay) / AveragedWrites;
        MeasureFlush(now);
        var count = (int)(token - DurableToken);
        DurableIndex = _pending[count - 1].Index;
        DurableHardState = _pending[count - 1].HardState;
        DurableToken = token;
        _pending.RemoveRange(0, count);
    }

    /// <summary>The age of the oldest write that is not durable, in ticks; 0 if all are durable.</summary>
    public long OldestDelay(long now) => _pending.Count == 0 ? 0 : now - _pending[0].IssuedAt;

    /// <summary>
    /// Whether the oldest write has taken at least <paramref name="patience"/>, and much longer than is usual on this
    /// disk.
    /// </summary>
    public bool IsStuck(long now, long patience) =>
        OldestDelay(now) is var delay && delay >= patience
        && delay >= Math.Max(_averageDelay, FlushTicks) * StuckFactor;

    /// <summary>Restarts the clock of all pending writes.</summary>
    public void RestartClock(long now)
    {
        foreach (ref var position in CollectionsMarshal.AsSpan(_pending))
            position = position with { IssuedAt = now };
    }

    private void MeasureFlush(long now)
    {
        var ticks = now - Math.Max(_pending[0].IssuedAt, _completedAt);
        FlushTicks = Math.Min(ticks, _lastFlushTicks);
        _lastFlushTicks = ticks;
        _completedAt = now;
    }

    private long Issue(long now)
    {
        _pending.Add(new(WrittenIndex, WrittenHardState, now));
        return ++LastToken;
    }

    private readonly record struct Position(LogIndex Index, HardState HardState, long IssuedAt);
}
