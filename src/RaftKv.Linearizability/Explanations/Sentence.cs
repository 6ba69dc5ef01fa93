using RaftKv.Linearizability.Models;

namespace RaftKv.Linearizability.Explanations;

/// <summary>Says in words why a history is illegal.</summary>
/// <param name="model">The model.</param>
/// <param name="history">The operations.</param>
/// <param name="at">Prints a time.</param>
internal sealed class Sentence<TState, TInput, TOutput>(
    IModel<TState, TInput, TOutput> model, Operation<TInput, TOutput>[] history, Func<long, string> at)
    where TInput : notnull
{
    /// <returns>The text, and whether it says what the model could have answered.</returns>
    public (string Text, bool NamesAlternatives) Of(Finding<TInput, TOutput> finding)
    {
        var core = Array.ConvertAll(finding.Core.Indexes, index => history[index]);
        if (finding.Core.FailedWrite is { } write)
            return (OfFailedWrite(core, write), false);
        if (core.Length > Explanation.ListedMax)
            return (OfLargeCore(finding, core), true);

        var remarks = Remark(core, finding.Core.Part) + Missed(finding)
            + (finding.Core.IsMinimal ? "" : " (the search for a smaller explanation was stopped)");
        if (OfWrongValue(core) is { } wrongValue)
            return (wrongValue + remarks, false);
        var text = core is [var alone]
            ? $"{Phrase(alone)}, but no operation makes this result possible"
            : $"these {core.Length} operations contradict each other: {List(core)}";
        return (text + remarks + AfterCore(finding), true);
    }

    /// <summary>Describes a core that a write explains, although it was reported as failed.</summary>
    private string OfFailedWrite(Operation<TInput, TOutput>[] core, Operation<TInput, TOutput> write) =>
        $"a write that was reported as failed took effect: client {NameOf(write.Client)} "
        + $"{model.Describe(write.Input, write.Outcome)}, called at {at(write.Call)}; "
        + List(core.TakeLast(Explanation.ListedMax));

    /// <summary>Describes a read of a key whose value is stale or was never written; otherwise null.</summary>
    private string? OfWrongValue(Operation<TInput, TOutput>[] core)
    {
        var keyed = model.AsKeyed();
        if (core is [var alone] && keyed?.SingleAccess(alone) is { Reads: true, Effect: AccessEffect.None })
            return $"{Phrase(alone)}, but no operation had written this value";

        if (core is [var shows, var read]
            && model is not KvModel { IsMutex: true }
            && shows.Return < read.Call
            && keyed?.SingleAccess(read) is { Reads: true } found
            && keyed.SingleAccess(shows) is { Reads: true } or { Effect: AccessEffect.Write }
            && keyed.SingleAccess(shows)?.Key == found.Key)
        {
            return $"{Phrase(read)}, but the value was stale: client {NameOf(shows.Client)} "
                + $"{model.Describe(shows.Input, shows.Outcome)}, completed at {at(shows.Return)}";
        }

        return null;
    }

    /// <summary>Most operations of a large core only lead to the state in which one answer is impossible.</summary>
    private string OfLargeCore(Finding<TInput, TOutput> finding, Operation<TInput, TOutput>[] core)
    {
        var end = at(core.Max(operation => operation.Return));
        var first = model.Describe(core[0].Input, core[0].Outcome);
        if (Array.TrueForAll(core, one => model.Describe(one.Input, one.Outcome) == first))
        {
            return $"clients {first} {core.Length} times between {at(core[0].Call)} and {end}, "
                + $"but no order of the operations makes this possible{AfterCore(finding)}";
        }

        if (finding.Impossible is not { } impossible)
            return $"no order explains the answers up to {end}. The search for the first impossible one was stopped";
        var others = finding.Excerpt.Where(index => index != impossible).Select(index => history[index]);
        var rank = finding.IsFirst ? "the first answer" : "an answer";
        return $"{Phrase(history[impossible])}, which is {rank} that no order explains{Instead(finding)}. "
            + $"Around it: {List(others)}";
    }

    /// <summary>Says which answer of a core came too late to be possible.</summary>
    private string AfterCore(Finding<TInput, TOutput> finding)
    {
        if (finding.Impossible is not { } impossible)
            return "";
        if (finding.Core.Indexes is [var alone] && alone == impossible)
            return Instead(finding);
        var operation = history[impossible];
        var answer = finding.Core.Indexes.Contains(impossible)
            ? $"of client {NameOf(operation.Client)} at {at(operation.Return)}"
            : Phrase(operation);
        var rank = finding.IsFirst ? "The first answer" : "One answer";
        return $". {rank} that no order explains is that {answer}{Instead(finding)}";
    }

    private static string Instead(Finding<TInput, TOutput> finding) =>
        finding.Alternatives.Clause is { } clause ? $"; {clause}" : "";

    private string Remark(Array core, Array operations) =>
        (model as KvModel)?.DataType?.Remark(
            (Operation<KvInput, KvOutput>[])core, (Operation<KvInput, KvOutput>[])operations) is { } remark
            ? $": {remark}"
            : "";

    private string Missed(Finding<TInput, TOutput> finding) => string.Concat(
        from append in finding.Excerpt.Except(finding.Core.Indexes)
        select $". The later read lacks that {Phrase(history[append])}");

    private string NameOf(int client) => (model as KvModel)?.NameOf(client) ?? $"{client}";

    private string List(IEnumerable<Operation<TInput, TOutput>> operations) =>
        string.Join("; ", operations.Select(Phrase));

    private string Phrase(Operation<TInput, TOutput> operation) =>
        $"client {NameOf(operation.Client)} {model.Describe(operation.Input, operation.Outcome)} "
        + (operation.Outcome.IsKnown
            ? $"between {at(operation.Call)} and {at(operation.Return)}"
            : $"after {at(operation.Call)}, with an unknown outcome");
}
