using RaftKv.Diagnostics;
using RaftKv.Linearizability;

namespace RaftKv.Sim.Checks;

/// <summary>
/// The history of a store's Clerks. Unlike the model, the checker sees no log: it searches for an order of the
/// operations that explains their answers.
/// </summary>
internal sealed class CheckedHistory(ScenarioRun run)
{
    private static readonly KvModel _model = new();

    private readonly HistoryRecorder<KvInput, KvOutput> _history = new();
    private readonly HistoryClock _clock = new(run.World.Scheduler);
    private readonly RevisionOrder _revisions = new();

    /// <summary>The smallest set of operations that contradict each other, if the run is traced.</summary>
    public IReadOnlyList<Operation<KvInput, KvOutput>> Contradiction { get; private set; } = [];

    /// <summary>Returns an observer that records the operations of a client, and passes them to the model.</summary>
    public HistoryObserver ObserverOf(int client, CheckedCalls model) =>
        new(_history, _clock, _revisions, run.World.Scheduler, client) { Model = model };

    /// <summary>Ends the trace at the first answer that no order of the operations explains.</summary>
    public void Judge()
    {
        var history = _history.ToHistory();
        var verdict = Checker.Check(_model, history, HistoryBudget.Budget).Verdict;
        if (verdict == Verdict.Unknown)
            run.Undecided = HistoryBudget.Exceeded;
        if (verdict != Verdict.Illegal)
            return;
        var scheduler = run.World.Scheduler;
        var at = Checker.FirstImpossibleReturn(_model, history, HistoryBudget.Budget) ?? scheduler.NowTicks;
        var reason = HistoryText.Explain(history, HistoryBudget.Steps, _history.Discarded());
        scheduler.FailEarlier(at, new InvariantViolationException("linearizability", reason));
        if (run.IsTraced && Checker.Explain(_model, history, HistoryBudget.Budget) is { } explanation)
            Contradiction = [.. explanation.Core.Select(index => history[index])];
    }
}
