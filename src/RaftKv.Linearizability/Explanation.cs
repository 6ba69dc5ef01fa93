namespace RaftKv.Linearizability;

/// <summary>Explains why a history is illegal.</summary>
public sealed partial record Explanation
{
    internal Explanation(IReadOnlyList<int> core, bool isMinimal, string sentence) =>
        (Core, IsMinimal, Sentence) = (core, isMinimal, sentence);

    /// <summary>
    /// The core: a few operations that contradict each other, as indexes into the history in the order of their calls.
    /// They do so even if all other reads are ignored, and every other write takes effect once between its call and its
    /// return, or never.
    /// </summary>
    public IReadOnlyList<int> Core { get; init; }

    /// <summary>
    /// Whether the core needs every one of its operations. False if the search for a smaller core was stopped.
    /// </summary>
    public bool IsMinimal { get; init; }

    /// <summary>The explanation in words.</summary>
    public string Sentence { get; init; }
}
