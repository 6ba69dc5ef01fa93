using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>The owner of a state that other threads work on, while heartbeats, votes and appends go on.</summary>
internal interface IWorksAside
{
    /// <summary>Whether no entry may be applied now. The owner starts a turn when that ends.</summary>
    bool IsBusy { get; }

    /// <summary>Whether a snapshot is due, however short the log is.</summary>
    bool WantsSnapshot { get; }

    /// <summary>The last entry that no follower may get once a snapshot covers it; zero if there is none.</summary>
    LogIndex LastObsolete { get; }

    /// <summary>How the state differs from that of a leader; <see langword="null"/> if it does not.</summary>
    string? Difference { get; }

    /// <summary>Whether the state is suspect, so that only a lack of memory justifies a snapshot.</summary>
    bool KeepsLog { get; }
}
