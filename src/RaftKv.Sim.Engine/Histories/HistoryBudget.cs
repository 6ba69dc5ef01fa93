using RaftKv.Linearizability;

namespace RaftKv.Sim;

/// <summary>Limits the check of a run's history by steps, so that every machine comes to the same verdict.</summary>
internal static class HistoryBudget
{
    /// <summary>Takes some seconds. Only histories with many unknown outcomes on one key need so many steps.</summary>
    public const long Steps = 400_000_000;

    public static Budget Budget { get; } = new() { Steps = Steps };

    /// <summary>The reason why a seed is undecided.</summary>
    public static string Exceeded => $"linearizability: undecided after {Steps} steps";
}
