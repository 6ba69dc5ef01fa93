using RaftKv.Linearizability.Models;

namespace RaftKv.Linearizability.Explanations;

/// <summary>Describes a core in one sentence.</summary>
/// <param name="model">The model.</param>
/// <param name="at">Prints a time.</param>
internal sealed class Sentence<TState, TInput, TOutput>(IModel<TState, TInput, TOutput> model, Func<long, string> at)
    where TInput : notnull
{
    /// <summary>The sentence summarises a core that is larger than this.</summary>
    private const int ListedMax = 8;

    /// <param name="core">The operations of the core, in the order of their calls.</param>
    /// <param name="isMinimal">See <see cref="Explanation.IsMinimal"/>.</param>
    /// <param name="operations">All operations of the illegal part.</param>
    public string Of(Operation<TInput, TOutput>[] core, bool isMinimal, Operation<TInput, TOutput>[] operations) =>
        Of(core) + Remark(core, operations) + (isMinimal ? "" : " (the search for a smaller explanation was stopped)");

    /// <summary>Describes a core that a write explains, although it was reported as failed.</summary>
    public string OfFailedWrite(Operation<TInput, TOutput>[] core, Operation<TInput, TOutput> write) =>
        $"a write that was reported as failed took effect: client {NameOf(write.Client)} "
        + $"{model.Describe(write.Input, write.Outcome)}, called at {at(write.Call)}; "
        + string.Join("; ", core.TakeLast(ListedMax).Select(Phrase));

    private string Remark(Array core, Array operations) =>
        (model as KvModel)?.DataType?.Remark(
            (Operation<KvInput, KvOutput>[])core, (Operation<KvInput, KvOutput>[])operations) is { } remark
            ? $": {remark}"
            : "";

    private string NameOf(int client) => (model as KvModel)?.NameOf(client) ?? $"{client}";

    private string Of(Operation<TInput, TOutput>[] core)
    {
        var keyed = model.AsKeyed();
        if (core is [var alone])
        {
            return Phrase(alone) + (keyed?.SingleAccess(alone) is { Reads: true, Effect: AccessEffect.None }
                ? ", but no operation had written this value" : ", but no operation makes this result possible");
        }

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

        var first = model.Describe(core[0].Input, core[0].Outcome);
        if (core.Length > ListedMax && Array.TrueForAll(core, one => model.Describe(one.Input, one.Outcome) == first))
        {
            return $"clients {first} {core.Length} times between {at(core[0].Call)} and "
                + $"{at(core.Max(operation => operation.Return))}, but no order of the operations makes this possible";
        }

        return core.Length > ListedMax
            ? $"{Phrase(core.MaxBy(operation => operation.Return))}, but no order of these {core.Length} operations "
                + "gives that answer, whatever the others returned"
            : $"these {core.Length} operations contradict each other, whatever the others returned: "
                + string.Join("; ", core.Select(Phrase));
    }

    private string Phrase(Operation<TInput, TOutput> operation) =>
        $"client {NameOf(operation.Client)} {model.Describe(operation.Input, operation.Outcome)} "
        + $"between {at(operation.Call)} and {at(operation.Return)}";
}
