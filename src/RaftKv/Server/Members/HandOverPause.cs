using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>A pause between hand-overs that doubles with each repetition.</summary>
/// <param name="Count">The repetitions.</param>
/// <param name="At">The time of the last one, in the ticks of the core.</param>
internal readonly record struct HandOverPause(int Count, long At)
{
    /// <summary>The repetitions are forgotten after so many election timeouts, twice the longest pause.</summary>
    private const int TimeoutsOfMemory = 1280;

    /// <summary>The repetitions that still count.</summary>
    public int CountAt(Raft raft) => HasPassed(raft, TimeoutsOfMemory) ? 0 : Count;

    public HandOverPause Next(Raft raft) => new(CountAt(raft) + 1, raft.Now);

    /// <summary>Whether the pause is over.</summary>
    /// <param name="raft">Has the time.</param>
    /// <param name="isUrgent">
    /// Whether the leader cannot serve. Then the pause has 1 to 8 election timeouts, and otherwise 10 to 640.
    /// </param>
    public bool IsOver(Raft raft, bool isUrgent) =>
        Count == 0 || HasPassed(raft, isUrgent ? 1 << Math.Min(Count - 1, 3) : 10 << Math.Min(Count - 1, 6));

    private bool HasPassed(Raft raft, int timeouts) => raft.Now - At >= timeouts * raft.Options.ElectionTimeout.Ticks;
}
