using RaftKv.Diagnostics;
using RaftKv.Linearizability;

namespace RaftKv.Sim.Checks;

/// <summary>
/// The history of a store's Clerks. Unlike the model, the checker sees no log: it searches for an order of the
/// operations that explains their answers.
/// </summary>
internal sealed class CheckedHistory(ScenarioRun run)
{
    private readonly HistoryRecorder<KvInput, KvOutput> _history = new();
    private readonly HistoryClock _clock = new(run.World.Scheduler);
    private readonly RevisionOrder _revisions = new();

    /// <summary>The numbers that the Clerks have given their operations. The trace names them so.</summary>
    private readonly Dictionary<(int Client, long Call, KvInput Input), long> _numbers = [];

    /// <inheritdoc cref="RevisionOrder.MayRepeat"/>
    public void LetRevisionsRepeat() => _revisions.MayRepeat = true;

    /// <summary>Returns an observer that records the operations of a client, and passes them to the model.</summary>
    public HistoryObserver ObserverOf(int client, CheckedCalls model) =>
        new(_history, _clock, _revisions, run.World.Scheduler, client)
        {
            Model = model,
            Called = run.IsTraced ? (input, time, number) => _numbers[(client, time, input)] = number : null,
        };

    /// <summary>Ends the trace at the first answer that no order of the operations explains.</summary>
    public void Judge()
    {
        var history = _history.ToHistory();
        var model = new KvModel { Failed = _history.Discarded() };
        if (LinearizabilityCheck.FindViolation(run, model, history) is not { } found)
            return;
        var calls =
            from call in found.Excerpt.Select(index => history[index])
            let number = _numbers.GetValueOrDefault((call.Client, call.Call, call.Input))
            select new WrongCall($"c{call.Client}.{number}", call.Client, call.Input.Key);
        var reason = HistoryText.WithoutPadding(found.Sentence);
        run.Demands.FailAtAnswer(found.At, new InvariantViolationException("linearizability", reason), calls);
    }
}
