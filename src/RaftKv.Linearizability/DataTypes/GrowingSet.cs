using RaftKv.Linearizability.Jepsen;
using RaftKv.Linearizability.Models;
using RaftKv.Linearizability.Search;

namespace RaftKv.Linearizability.DataTypes;

/// <summary>A set that only grows. An append adds an element, and a get reads all of them in any order.</summary>
internal sealed class GrowingSet : DataType
{
    private const int None = -1;

    public override bool KeepsElements => true;

    public override bool Step(KvModelState state, KvInput input, Outcome<KvOutput> outcome, out KvModelState next)
    {
        var (elements, element) = (state[input.Key], input.Value);
        next = element is null || Contains(elements, element) ? state : state.With(input.Key, elements + element);
        return element is not null
            || !outcome.IsKnown
            || (elements?.Length == outcome.Value.Value?.Length && Elements.Count(elements) is var count
                && count == Elements.Count(outcome.Value.Value)
                && count == Elements.In(elements).Intersect(Elements.In(outcome.Value.Value)).Count());
    }

    public override string Describe(KvInput input, Outcome<KvOutput> outcome)
    {
        var isAlone = input.Key == Workloads.Set;
        return input.Kind == KvKind.Append
            ? $"added {Elements.Describe(input.Value)}{(isAlone ? "" : $" to {input.Key}")}"
            : $"read{(outcome.IsKnown ? $" #{{{Elements.Describe(outcome.Value.Value)}}}" : "")}"
                + (isAlone ? "" : $" from {input.Key}");
    }

    /// <summary>
    /// The reads must form a chain of growing sets. Along this chain, each operation takes effect as early as it can.
    /// That leaves the most room for the later ones, so there is an order if and only if this one works.
    /// </summary>
    public override Decision Decide(Operation<KvInput, KvOutput>[] operations, Part part)
    {
        var all = Enumerable.Range(0, operations.Length);
        var adds = all.Where(i => operations[i].Input.Kind == KvKind.Append).ToLookup(i => operations[i].Input.Value!);
        var reads = all.Where(i => operations[i].Input.Kind == KvKind.Get && !part.IsUnknown(i))
            .OrderBy(i => Elements.Count(operations[i].Outcome.Value.Value));
        var lastReadOf = new Dictionary<string, int>();
        var order = new List<(int Operation, int Moment)>();

        // The moment of the latest read so far, and the read that makes it so late.
        var (now, late, previous) = (None, None, None);

        // The moment from which all elements so far are in the set.
        var (complete, completeBy) = (None, None);
        foreach (var read in reads)
        {
            var before = lastReadOf.Count;
            var kept = 0;
            foreach (var element in Elements.In(operations[read].Outcome.Value.Value))
            {
                var isKnown = lastReadOf.TryGetValue(element, out var last);
                lastReadOf[element] = read;
                if (isKnown && last == read)
                    return Decision.Illegal(read);
                kept += isKnown ? 1 : 0;
                if (isKnown)
                    continue;
                var first = adds[element].FirstOrDefault(add => part.ReturnAt[add] > now, None);
                if (Place(adds[element], first) is { } lost)
                    return Decision.Illegal(lost, late);
                if (first == None)
                    return Decision.Illegal(read, late);
                if (Math.Max(now, part.CallAt[first]) is var added && added > complete)
                    (complete, completeBy) = (added, added == now ? late : read);
            }

            if (kept < before)
                return Decision.Illegal(previous, read);
            if (part.ReturnAt[read] < complete)
                return Decision.Illegal(read, completeBy);
            var moment = Math.Max(complete, part.CallAt[read]);
            order.Add((read, moment));
            if (moment > now)
                (now, late) = (moment, moment == complete ? completeBy : read);
            previous = read;
        }

        foreach (var unseen in adds.Where(same => !lastReadOf.ContainsKey(same.Key)))
        {
            if (Place(unseen, None) is { } lost)
                return Decision.Illegal(lost, late);
        }

        return new(Verdict.Linearizable, [.. order.OrderBy(one => one.Moment).Select(one => one.Operation)]);

        // Places the adds of an element that no read so far has seen. Returns one that had returned before.
        int? Place(IEnumerable<int> same, int first)
        {
            foreach (var add in same.Where(add => add == first || !part.IsUnknown(add)))
            {
                if (part.ReturnAt[add] < now)
                    return add;
                order.Add((add, Math.Max(now, part.CallAt[add])));
            }

            return null;
        }
    }

    public override string? Remark(Operation<KvInput, KvOutput>[] core, Operation<KvInput, KvOutput>[] operations)
    {
        if (core is [var alone])
        {
            var added = operations.Where(one => one.Call <= alone.Return).Select(one => one.Input.Value);
            return Elements.Surplus(alone.Outcome.Value.Value, added);
        }

        var all = core.SelectMany(one => Elements.In(one.Input.Value ?? one.Outcome.Value.Value));
        return Enumerable.Reverse(core).Where(one => one.Input.Kind == KvKind.Get)
            .SelectMany(read => all.Except(Elements.In(read.Outcome.Value.Value)))
            .Select(missing => $"the element {missing[..^1]} is missing")
            .FirstOrDefault();
    }

    private static bool Contains(string? elements, string element) =>
        elements is not null && (elements.StartsWith(element, StringComparison.Ordinal)
            || elements.Contains(Elements.End + element, StringComparison.Ordinal));
}
