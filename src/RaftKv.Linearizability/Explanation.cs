namespace RaftKv.Linearizability;

/// <summary>Explains why a history is illegal. Operations are indexes into the history.</summary>
public sealed record Explanation
{
    /// <summary>A core with more operations is too long to read.</summary>
    internal const int ListedMax = 8;

    internal Explanation(IReadOnlyList<int> core, bool isMinimal, string sentence) =>
        (Core, Excerpt, IsMinimal, Sentence) = (core, core, isMinimal, sentence);

    /// <summary>
    /// The core: operations that contradict each other, in the order of their calls. They do so even if all other reads
    /// are ignored, and every other write takes effect once between its call and its return, or never. An operation
    /// whose answer says that it changed nothing counts as a read, so a false refusal can be outside the core. A core
    /// is large if the state depends on many earlier operations, as a sum does.
    /// </summary>
    public IReadOnlyList<int> Core { get; init; }

    /// <summary>
    /// Whether the core needs every one of its operations. False if the search for a smaller core was stopped.
    /// </summary>
    public bool IsMinimal { get; init; }

    /// <summary>
    /// The operation with the first answer that no order explains; null if the budget did not suffice to find it. The
    /// mistake may be older, if it gave an answer that was still possible.
    /// </summary>
    public int? ImpossibleAnswer { get; internal init; }

    /// <summary>
    /// That operation with answers that the model allows instead, in words. There may be further ones, also if this is
    /// empty: a model only says whether a given answer is possible.
    /// </summary>
    public IReadOnlyList<string> PossibleAnswers { get; internal init; } = [];

    /// <summary>
    /// The few operations to look at, in the order of their calls: a small core, or else the impossible answer and the
    /// operations around it.
    /// </summary>
    public IReadOnlyList<int> Excerpt { get; internal init; }

    /// <summary>The explanation in words.</summary>
    public string Sentence { get; init; }

    /// <summary>The time before which the history is proved to be linearizable; null if that is not known.</summary>
    internal long? ImpossibleAt { get; init; }

    /// <summary>Names the answers that the model allows instead, unless the sentence names them.</summary>
    internal string? Addendum { get; init; }
}
