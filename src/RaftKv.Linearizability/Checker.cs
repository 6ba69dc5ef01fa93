using System.ComponentModel;
using RaftKv.Linearizability.DataTypes;
using RaftKv.Linearizability.Explanations;
using RaftKv.Linearizability.Models;
using RaftKv.Linearizability.Search;
using RaftKv.Linearizability.Values;

namespace RaftKv.Linearizability;

/// <summary>Decides whether a history of concurrent operations is linearizable.</summary>
public static class Checker
{
    // Most parts are decided within this many steps. Short first turns keep a hard part from hiding an easy illegal
    // one.
    private const long FirstTurnSteps = 1 << 12;

    // The limit for the second look at the states of a model that has found a history illegal.
    private const long GuardedSteps = 1 << 17;

    // The memory that a data type needs for an operation, about.
    private const long DecisionBytes = 512;

    /// <summary>Checks a history against a model.</summary>
    /// <param name="model">The sequential specification.</param>
    /// <param name="history">The operations, in any order.</param>
    /// <param name="budget">Limits for the check.</param>
    /// <returns>The verdict. It is <see cref="Verdict.Unknown"/> only if <paramref name="budget"/> ran out.</returns>
    /// <exception cref="ArgumentException">
    /// The budget has a time but no clock, or the model cannot judge the history. The message names the remedy.
    /// </exception>
    public static CheckResult Check<TState, TInput, TOutput>(
        IModel<TState, TInput, TOutput> model,
        IReadOnlyList<Operation<TInput, TOutput>> history,
        Budget budget = default)
        where TInput : notnull
    {
        ArgumentNullException.ThrowIfNull(model);
        ArgumentNullException.ThrowIfNull(history);
        var meter = new BudgetMeter(budget);
        var proved = new ProvedPrefix();
        var guard = StateGuard.For<TState>(model, StateGuard.UsualEffort);
        var verdict = DecideGuarded(model, AsArray(history), meter, proved: proved, guard: guard);
        return verdict == Verdict.Unknown
            ? new CheckResult(verdict, proved.Until, meter.Steps) { Advice = guard?.Advice }
            : new CheckResult(verdict, provedUntil: null, meter.Steps);
    }

    /// <summary>
    /// Explains why a history is illegal: with the first answer that no order explains, and with the operations that
    /// contradict each other.
    /// </summary>
    /// <param name="model">The sequential specification.</param>
    /// <param name="history">The operations, in any order.</param>
    /// <param name="budget">
    /// Limits for the check. If they are reached, the explanation may name more operations than necessary.
    /// </param>
    /// <param name="printTime">Prints a time in the sentence; null: as a whole number.</param>
    /// <returns>The explanation; null if the history was not found to be illegal within the budget.</returns>
    /// <exception cref="ArgumentException">
    /// The budget has a time but no clock, or the model cannot judge the history. The message names the remedy.
    /// </exception>
    public static Explanation? Explain<TState, TInput, TOutput>(
        IModel<TState, TInput, TOutput> model,
        IReadOnlyList<Operation<TInput, TOutput>> history,
        Budget budget = default,
        Func<long, string>? printTime = null)
        where TInput : notnull
    {
        ArgumentNullException.ThrowIfNull(model);
        ArgumentNullException.ThrowIfNull(history);
        var meter = new BudgetMeter(budget);
        return new Explainer<TState, TInput, TOutput>(model, AsArray(history), meter).Explain(printTime);
    }

    /// <summary>
    /// Finds an order of the operations that explains every answer.
    /// </summary>
    /// <param name="model">The sequential specification.</param>
    /// <param name="history">The operations, in any order.</param>
    /// <param name="budget">Limits for the search.</param>
    /// <returns>
    /// The operations that take effect, in order, as indexes into the history: all with a known outcome, and some of
    /// the others. Null if no order was found within the budget.
    /// </returns>
    /// <exception cref="ArgumentException">The budget has a time but no clock.</exception>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static IReadOnlyList<int>? Linearize<TState, TInput, TOutput>(
        IModel<TState, TInput, TOutput> model,
        IReadOnlyList<Operation<TInput, TOutput>> history,
        Budget budget = default)
        where TInput : notnull
    {
        ArgumentNullException.ThrowIfNull(model);
        ArgumentNullException.ThrowIfNull(history);
        var operations = AsArray(history);
        var orders = new List<IEnumerable<int>>();
        var meter = new BudgetMeter(budget);
        return DecideGuarded(model, operations, meter, orders) == Verdict.Linearizable
            ? PartOrders.Merge(operations, orders)
            : null;
    }

    /// <summary>Finds the first answer that makes a history illegal.</summary>
    /// <param name="model">The sequential specification.</param>
    /// <param name="history">The operations, in any order.</param>
    /// <param name="budget">Limits for the search.</param>
    /// <returns>The time of that answer; null if the history was not found to be illegal within the budget.</returns>
    /// <exception cref="ArgumentException">The budget has a time but no clock.</exception>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static long? FirstImpossibleReturn<TState, TInput, TOutput>(
        IModel<TState, TInput, TOutput> model,
        IReadOnlyList<Operation<TInput, TOutput>> history,
        Budget budget = default)
        where TInput : notnull
    {
        ArgumentNullException.ThrowIfNull(model);
        ArgumentNullException.ThrowIfNull(history);
        var meter = new BudgetMeter(budget);
        return new PrefixSearch<TState, TInput, TOutput>(model, AsArray(history), meter).Find()?.End;
    }

    private static Operation<TInput, TOutput>[] AsArray<TInput, TOutput>(
        IReadOnlyList<Operation<TInput, TOutput>> history) =>
        history as Operation<TInput, TOutput>[] ?? [.. history];

    /// <summary>Decides a history that a user has given, and refuses a model that cannot judge it.</summary>
    /// <exception cref="ArgumentException">The model cannot judge the history.</exception>
    internal static Verdict DecideGuarded<TState, TInput, TOutput>(
        IModel<TState, TInput, TOutput> model,
        Operation<TInput, TOutput>[] history,
        BudgetMeter meter,
        List<IEnumerable<int>>? orders = null,
        ProvedPrefix? proved = null,
        Refutation? refuted = null,
        StateGuard? guard = null)
        where TInput : notnull
    {
        OperationOrigins.RequireOwn(model, history);
        guard ??= StateGuard.For<TState>(model, StateGuard.UsualEffort);
        if (guard is not null)
            refuted ??= new Refutation();
        var verdict = Decide(model, history, meter, orders, proved, refuted, guard);
        if (verdict != Verdict.Illegal || guard is null)
            return verdict;
        var part = Array.ConvertAll(refuted!.Part.Source, index => history[index]);
        if (guard.HasMissedSteps)
            Decide(model, part, meter.Share(GuardedSteps), guard: StateGuard.For<TState>(model, StateGuard.HighEffort));

        // The search has tried each read in few states, and so may have missed one in which it writes.
        var distrust = StateGuard.For<TState>(model, effort: 0, trustsReadOnly: false);
        if (Array.Exists(part, one => model.IsReadOnly(one.Input, one.Outcome))
            && Decide(model, part, meter.Share(GuardedSteps), guard: distrust) == Verdict.Linearizable)
            throw StateGuard.ReadOnlyRefusal(operation: null);
        return verdict;
    }

    /// <summary>Decides a variation of a history whose model has passed <see cref="DecideGuarded"/>.</summary>
    internal static Verdict DecideAgain<TState, TInput, TOutput>(
        IModel<TState, TInput, TOutput> model,
        Operation<TInput, TOutput>[] history,
        BudgetMeter meter,
        List<IEnumerable<int>>? orders = null,
        Refutation? refuted = null)
        where TInput : notnull =>
        Decide(model, history, meter, orders, refuted: refuted, guard: StateGuard.For<TState>(model, effort: 0));

    /// <param name="model">The sequential specification.</param>
    /// <param name="history">The operations.</param>
    /// <param name="meter">The budget.</param>
    /// <param name="orders">Receives the order of each part; may be null.</param>
    /// <param name="proved">Receives the time up to which an undecided history is proved; may be null.</param>
    /// <param name="refuted">Receives the reason why the history is illegal; may be null.</param>
    /// <param name="guard">Watches the model's states; may be null.</param>
    internal static Verdict Decide<TState, TInput, TOutput>(
        IModel<TState, TInput, TOutput> model,
        Operation<TInput, TOutput>[] history,
        BudgetMeter meter,
        List<IEnumerable<int>>? orders = null,
        ProvedPrefix? proved = null,
        Refutation? refuted = null,
        StateGuard? guard = null)
        where TInput : notnull
    {
        var left = new List<(Part Part, ValueOrder? Values)>();
        foreach (var operations in Splitter.Split(model, history, meter))
        {
            var part = meter.CheckClock() ? Part.Create(history, operations) : null;
            var decision = part is null ? default : DecideByType(model, history, part, meter);
            if (decision.Verdict == Verdict.Illegal)
            {
                refuted?.Refute(part!, decision.Operations);
                return Verdict.Illegal;
            }

            if (decision.Verdict == Verdict.Linearizable)
            {
                orders?.Add(decision.Operations.Select(operation => part!.Source[operation]));
                continue;
            }

            var values = part is not null && model.AsKeyed() is { } keyed
                ? ValueOrder.Find(keyed, history, part, meter)
                : null;
            if (values?.Verdict == Verdict.Illegal)
            {
                refuted?.Refute(part!, values.Evidence);
                return Verdict.Illegal;
            }

            if (values?.Verdict == Verdict.Linearizable)
            {
                orders?.Add(values.Order().Select(operation => part!.Source[operation]));
                continue;
            }

            if (part is null || !meter.CheckClock())
            {
                proved?.Nothing();
                return Verdict.Unknown;
            }

            left.Add((part, values));
        }

        // Prepare the searches only if the values did not already show that some part is illegal.
        var undecided = new List<CombinedSearch>();
        foreach (var (part, values) in left)
        {
            foreach (var (all, seen) in Narrow(model, history, part, values))
                undecided.Add(Search(all, seen is null ? null : Search(seen, null)));
        }

        var comparesElements = false;

        CombinedSearch Search(Part part, CombinedSearch? simpler) =>
            new(part, new StateSpace<TState, TInput, TOutput>(model, history, part, meter, guard), meter, simpler);

        for (var turn = FirstTurnSteps; undecided.Count > 0; turn *= 2)
        {
            // A search relies on the numbers of its states, so another equality needs new searches.
            if (guard is { NeedsElements: true } && !comparesElements)
            {
                comparesElements = true;
                undecided.ForEach(search => search.Release());
                undecided = undecided.ConvertAll(search => Search(search.Part, simpler: null));
            }

            for (var i = undecided.Count - 1; i >= 0; i--)
            {
                var verdict = undecided[i].Run(turn);
                if (verdict == Verdict.Illegal)
                {
                    refuted?.Refute(undecided[i].Part, undecided[i].RefutedAt);
                    return Verdict.Illegal;
                }

                if (verdict == Verdict.Linearizable)
                {
                    orders?.Add(undecided[i].Order());
                    undecided[i].Release();
                    undecided.RemoveAt(i);
                }
                else if (meter.IsExhausted)
                {
                    foreach (var search in undecided)
                        proved?.Add(history, search.Part, search.Explained);
                    return Verdict.Unknown;
                }
            }
        }

        return Verdict.Linearizable;
    }

    private static Decision DecideByType(object model, Array history, Part part, BudgetMeter meter) =>
        model is KvModel { DataType: { } type }
        && history is Operation<KvInput, KvOutput>[] operations
        && meter.HasRoom(DecisionBytes * part.Count)
            ? type.Decide(Array.ConvertAll(part.Source, index => operations[index]), part)
            : default;

    /// <summary>
    /// Returns the parts that the values leave to search, with narrower intervals. Each part comes also without the
    /// operations of unknown outcome that probably nobody saw.
    /// </summary>
    private static List<(Part All, Part? Seen)> Narrow<TState, TInput, TOutput>(
        IModel<TState, TInput, TOutput> model, Operation<TInput, TOutput>[] history, Part part, ValueOrder? values)
        where TInput : notnull
    {
        if (values?.IsComplete != true)
            return [(part, null)];
        var (mayBeSeen, isSeen) = (values.Seen(ignoresOtherReads: false), values.Seen(ignoresOtherReads: true));
        int[] left = [.. Enumerable.Range(0, part.Count).Where(operation => mayBeSeen[operation])];
        var parts = left.Length == part.Count
            ? [left]
            : Splitter.Split(model, Array.ConvertAll(left, operation => history[part.Source[operation]]));
        return parts.ConvertAll(some =>
        {
            var all = Array.ConvertAll(some, index => left[index]);
            var seen = Array.FindAll(all, operation => isSeen[operation]);
            return (values.Narrowed(all), seen.Length == all.Length || seen.Length == 0 ? null : values.Narrowed(seen));
        });
    }
}
