using RaftKv.Linearizability;

namespace RaftKv.Sim;

/// <summary>Limits the check of a run's history by steps, so that every machine comes to the same verdict.</summary>
internal static class HistoryBudget
{
    /// <summary>Takes some seconds. Only histories with many unknown outcomes on one key need so many steps.</summary>
    public const long Steps = 400_000_000;

    public static Budget Budget { get; } = new() { Steps = Steps };

    /// <summary>The model of a user may have large states, and each thread of a sweep checks a history.</summary>
    public static Budget OfUsersModel { get; } = Budget with { MemoryBytes = 1L << 30 };

    /// <summary>The reason why a seed is undecided.</summary>
    public static string Exceeded => $"linearizability: undecided after {Steps} steps";

    /// <summary>The same for <see cref="OfUsersModel"/>, with what the user can do.</summary>
    public static string ExceededByUsersModel =>
        $"linearizability: undecided within {Steps} steps and 1 GiB. Calls without a return make the search long. Let "
        + "equal requests have equal inputs, give the model IsReadOnly and Touch, or start fewer operations.";
}
