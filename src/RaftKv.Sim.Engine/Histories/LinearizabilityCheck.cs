using RaftKv.Linearizability;
using RaftKv.Sim.World;

namespace RaftKv.Sim;

/// <summary>Judges the history of a run. Scenarios, compiled programs and the store's own seeds all use it.</summary>
internal static class LinearizabilityCheck
{
    /// <summary>The name of the property in failures.</summary>
    public const string Property = "linearizability";

    /// <summary>What some seed of a sweep must show. Any model allows a history without answers.</summary>
    public const string HasReturn = "a call of the history returns";

    /// <summary>Finds the first impossible answer. If the budget runs out first, the run is undecided.</summary>
    /// <param name="run">The run.</param>
    /// <param name="model">The sequential specification.</param>
    /// <param name="history">The operations.</param>
    /// <param name="printTime">Prints a time of the history; null: it is one of a <see cref="HistoryClock"/>.</param>
    /// <param name="isUsersModel">Whether a scenario has brought the model.</param>
    /// <returns>Null if the history is linearizable or undecided.</returns>
    public static HistoryViolation? FindViolation<TState, TInput, TOutput>(
        ScenarioRun run, IModel<TState, TInput, TOutput> model, IReadOnlyList<Operation<TInput, TOutput>> history,
        Func<long, string>? printTime = null, bool isUsersModel = false)
        where TInput : notnull
    {
        var budget = isUsersModel ? HistoryBudget.OfUsersModel : HistoryBudget.Budget;
        var verdict = Checker.Check(model, history, budget).Verdict;
        if (verdict == Verdict.Unknown)
            run.Undecided = isUsersModel ? HistoryBudget.ExceededByUsersModel : HistoryBudget.Exceeded;
        if (verdict != Verdict.Illegal)
            return null;

        var at = Checker.FirstImpossibleReturn(model, history, budget)
            ?? history.Where(operation => operation.Outcome.IsKnown).Max(operation => operation.Return);
        // The trace ends at that answer, so the explanation must not name a later one.
        int[] called = [.. Enumerable.Range(0, history.Count).Where(index => history[index].Call <= at)];
        var known = Array.ConvertAll(called, index => AsKnownAt(at, history[index]));
        return Checker.Explain(model, known, budget, printTime ?? Seconds.Moment) is { } explanation
            ? new(at, InHistory(explanation.Core), InHistory(explanation.Excerpt), explanation.Sentence)
            : new(at, [], [], "no order of the operations explains the answers");

        int[] InHistory(IEnumerable<int> indexes) => [.. indexes.Select(index => called[index])];
    }

    private static Operation<TInput, TOutput> AsKnownAt<TInput, TOutput>(
        long time, Operation<TInput, TOutput> operation) =>
        operation.Return <= time ? operation : new(operation.Client, operation.Input, operation.Call);
}

/// <summary>Why a history is not linearizable.</summary>
/// <param name="At">The time of the first impossible answer.</param>
/// <param name="Core">The operations that contradict each other, as indexes into the history.</param>
/// <param name="Excerpt">The operations to mark in a picture: the core, or a few of a large one.</param>
/// <param name="Sentence">The explanation in words.</param>
internal sealed record HistoryViolation(long At, IReadOnlyList<int> Core, IReadOnlyList<int> Excerpt, string Sentence);
