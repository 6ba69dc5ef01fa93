namespace RaftKv.Server;

/// <summary>The owner of a state that other threads work on, while heartbeats, votes and appends go on.</summary>
internal interface IWorksAside
{
    /// <summary>Whether no entry may be applied now. The owner starts a turn when that ends.</summary>
    bool IsBusy { get; }

    /// <summary>Whether a snapshot is due, however short the log is.</summary>
    bool WantsSnapshot { get; }

    /// <summary>Whether the state is suspect, so that only a lack of memory justifies a snapshot.</summary>
    bool KeepsLog { get; }
}
