using System.ComponentModel;
using RaftKv.Linearizability.Formats;

namespace RaftKv.Linearizability;

public sealed partial class RecordedHistory
{
    /// <summary>The number of operations.</summary>
    [Obsolete("Use Operations.")]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int Count => Operations.Count;

    /// <summary>The number of operations of unknown outcome.</summary>
    [Obsolete("Use Operations.")]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int UnknownCount => Operations.Count(operation => !operation.Outcome.IsKnown);

    /// <summary>An operation in words.</summary>
    [Obsolete("Use Operations and Model.Describe.")]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public RecordedOperation this[int index] => new(
        Operations[index].Client,
        Model.Describe(Operations[index].Input, Operations[index].Outcome),
        Operations[index].Call,
        Operations[index].Outcome.IsKnown ? Operations[index].Return : null);

    /// <summary>Checks the history.</summary>
    [Obsolete("Use Checker.Check.")]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public CheckResult Check(Budget? budget = null) => Checker.Check(Model, Operations, budget);

    /// <summary>Checks the first operations, so that the runtime compiles the checker.</summary>
    [Obsolete("Use Checker.Check.")]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void WarmUp() => Checker.Check(Model, [.. Operations.Take(1_000)], new Budget { Steps = 20_000 });

    /// <summary>The time of the first answer that makes the history illegal.</summary>
    [Obsolete("Use Checker.Explain.")]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public long? FirstImpossibleReturn(Budget? budget = null) =>
        Checker.FirstImpossibleReturn(Model, Operations, budget);

    /// <summary>Explains why the history is illegal.</summary>
    [Obsolete("Use Checker.Explain.")]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Explanation? Explain(Budget? budget = null) => Checker.Explain(Model, Operations, budget);

    /// <summary>Finds an order of the operations that explains every answer.</summary>
    [Obsolete("Use Checker.Check.")]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public IReadOnlyList<int>? Linearize(Budget? budget = null) => Checker.Linearize(Model, Operations, budget);

    /// <summary>Returns null if the order explains every answer, otherwise what is wrong.</summary>
    [Obsolete("Use 'historychecker check --verify'.")]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string? VerifyOrder(IReadOnlyList<int> order) => Verifier.CheckOrder(Model, Operations, order);

    /// <summary>Whether the operations of a core contradict each other; null: too many orders.</summary>
    [Obsolete("Use 'historychecker check --verify'.")]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool? VerifyCore(Explanation explanation) => Verifier.CheckCore(Model, Operations, explanation.Core);

    /// <summary>The verdict, and the number of events up to the first impossible answer.</summary>
    [Obsolete("Use Checker.Check.")]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public (Verdict Verdict, long Events) CheckOnline() => CheckOnline(default);

    internal (Verdict Verdict, long Events) CheckOnline(Budget budget)
    {
        var verdict = Checker.Check(Model, Operations, budget).Verdict;
        var end = (verdict == Verdict.Illegal ? Checker.FirstImpossibleReturn(Model, Operations, budget) : null)
            ?? long.MaxValue - 1;
        return (verdict, Operations.Sum(one => (one.Call <= end ? 1L : 0) + (one.Return <= end ? 1 : 0)));
    }
}
