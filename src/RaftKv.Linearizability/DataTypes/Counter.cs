using System.Globalization;
using RaftKv.Linearizability.Jepsen;
using RaftKv.Linearizability.Models;
using RaftKv.Linearizability.Search;

namespace RaftKv.Linearizability.DataTypes;

/// <summary>A counter. An append adds a whole number, which may be negative, and a get reads the sum.</summary>
internal sealed class Counter(string? initial) : DataType
{
    private const int None = -1;

    public static Int128 Number(string? text) => text is null ? 0 : Int128.Parse(text, CultureInfo.InvariantCulture);

    public override bool Step(KvModelState state, KvInput input, Outcome<KvOutput> outcome, out KvModelState next)
    {
        // The state is the sum of the adds, and absent if that is 0.
        var sum = Number(state[input.Key]) + Number(input.Value);
        next = state.With(input.Key, sum == 0 ? null : sum.ToString(CultureInfo.InvariantCulture));
        return input.Kind != KvKind.Get || !outcome.IsKnown || Number(initial) + sum == Number(outcome.Value.Value);
    }

    public override KvOutput Answer(KvModelState state, KvInput input) =>
        KvOutput.Read((Number(initial) + Number(state[input.Key])).ToString(CultureInfo.InvariantCulture));

    public override string Describe(KvInput input, Outcome<KvOutput> outcome)
    {
        var isAlone = input.Key == Workloads.Counter;
        return input.Kind == KvKind.Append
            ? $"added {input.Value}{(isAlone ? "" : $" to {input.Key}")}"
            : $"read{(outcome.IsKnown ? $" {outcome.Value.Value}" : "")}{(isAlone ? "" : $" from {input.Key}")}";
    }

    /// <summary>
    /// Refutes a read that differs from the initial value, or from the latest read before it, by more or by less than
    /// the adds in between allow. This finds small cores. Everything else is left to the searches.
    /// </summary>
    public override Decision Decide(Operation<KvInput, KvOutput>[] operations, Part part)
    {
        var adds = Array.ConvertAll(operations, one => Number(one.Input.Value));
        var before = new (int Read, Sums Returned, Sums Certain)[operations.Length];
        var (called, returned, certain, latest) = (default(Sums), default(Sums), default(Sums), None);
        foreach (var at in part.Events)
        {
            var i = at < 0 ? ~at : at;
            if (at >= 0)
            {
                (before[i], called) = ((latest, returned, certain), called.With(adds[i]));
                continue;
            }

            returned = returned.With(adds[i]);
            if (part.IsUnknown(i))
                continue;
            certain = certain.With(adds[i]);
            if (operations[i].Input.Kind != KvKind.Get)
                continue;
            var value = Number(operations[i].Outcome.Value.Value);
            if (before[i].Read is var earlier and not None)
            {
                var between = Between(part.ReturnAt[earlier], part.CallAt[i]);
                var change = value - Number(operations[earlier].Outcome.Value.Value);
                var sums = between.Aggregate(default(Sums), (sum, add) => sum.With(adds[add]));
                if (!Allows(sums, called.Without(before[earlier].Returned), change))
                    return Decision.Illegal([earlier, i, .. between]);
            }

            if (!Allows(before[i].Certain, called, value - Number(initial)))
                return Decision.Illegal([i, .. Between(None, part.CallAt[i])]);
            latest = Math.Max(latest, i);
        }

        return default;

        // The adds that certainly took effect between two events.
        List<int> Between(int from, int to) => [.. part.Events[(from + 1)..to]
            .Where(at => at < 0 && part.CallAt[~at] > from && adds[~at] != 0 && !part.IsUnknown(~at))
            .Select(at => ~at)];
    }

    private static bool Allows(Sums certain, Sums possible, Int128 change) =>
        change >= certain.Up + possible.Down && change <= possible.Up + certain.Down;

    /// <summary>The sums of the positive and of the negative numbers among some adds.</summary>
    private readonly record struct Sums(Int128 Up, Int128 Down)
    {
        public Sums With(Int128 add) => add > 0 ? new(Up + add, Down) : new(Up, Down + add);

        public Sums Without(Sums some) => new(Up - some.Up, Down - some.Down);
    }
}
