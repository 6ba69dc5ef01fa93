namespace RaftKv.Consensus;

// Counters for metrics. The algorithm does not use them.
public sealed partial class Raft
{
    /// <summary>The number of elections that this server has started. Pre-votes do not count.</summary>
    public long ElectionsStarted { get; private set; }

    /// <summary>The number of elections that this server has won.</summary>
    public long ElectionsWon { get; private set; }

    /// <summary>How often this server has found a new leader, including itself.</summary>
    public long LeaderChanges { get; private set; }
}
