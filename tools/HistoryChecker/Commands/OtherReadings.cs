using System.Globalization;
using RaftKv.Linearizability;
using RaftKv.Linearizability.DataTypes;
using RaftKv.Linearizability.Jepsen;
using RaftKv.Linearizability.Models;

namespace RaftKv.HistoryChecker.Commands;

/// <summary>Finds out whether a verdict depends on something that the file does not say.</summary>
internal static class OtherReadings
{
    private const int CandidatesMax = 8;
    private const int FirstOperations = 16;
    private const long StepsMax = 1 << 22;

    /// <summary>Describes another way to read the file that has the opposite verdict; null if none was found.</summary>
    public static string? Find(RecordedHistory history, Verdict verdict, Explanation? explanation, Budget budget)
    {
        var operations = history.Operations;
        if (verdict == Verdict.Illegal && history.Kind == Workloads.FifoQueue)
        {
            var unordered = new KvModel { DataType = new ElementQueue(Workloads.UnorderedQueue) };
            return Check(unordered, operations) == Verdict.Linearizable
                ? $"with --model {Workloads.UnorderedQueue}, the history is linearizable"
                : null;
        }

        if (verdict != Verdict.Illegal || !history.HasInitial)
            return null;
        var candidates = history.Kind == Workloads.Counter
            ? CounterStarts(operations)
            : (explanation?.Core ?? []).Select(index => operations[index]).Concat(operations.Take(FirstOperations))
                .SelectMany(one => Values(one.Outcome.Value).Prepend(one.Input.Expected)).Prepend(null);
        foreach (var initial in candidates.Except([history.Initial]).Take(CandidatesMax))
        {
            if (Check(history.ModelWith(initial), operations) == Verdict.Linearizable)
                return $"with --initial {ForShell(initial ?? "nil")}, the history is linearizable";
        }

        Outcome<KvOutput>[] ignored = [new(KvOutput.Read(null)), new(KvOutput.Mismatch)];
        var asKnossos = operations.Where(one => !one.Outcome.IsKnown || !ignored.Contains(one.Outcome)).ToList();
        return history.Kind == Workloads.Register && asKnossos.Count < operations.Count
            && Check(history.Model, asKnossos) == Verdict.Linearizable
                ? "Knossos ignores reads of nil and a failed :cas; without them, the history is linearizable"
                : null;

        Verdict Check(KvModel model, IReadOnlyList<Operation<KvInput, KvOutput>> some) => Checker.Check(
            model, some, budget with { Steps = StepsMax, Time = budget.Time / CandidatesMax }).Verdict;
    }

    private static IEnumerable<string?> Values(KvOutput answer) =>
        answer.Items?.SelectMany(item => Values(item.Output)) ?? [answer.Value];

    /// <summary>The initial values that explain the first read, if the adds before it took effect in order.</summary>
    private static IEnumerable<string?> CounterStarts(IReadOnlyList<Operation<KvInput, KvOutput>> operations)
    {
        var read = operations.First(one => one.Outcome.IsKnown && one.Input.Kind == KvKind.Get);
        var value = Counter.Number(read.Outcome.Value.Value);
        List<Int128> starts = [value];
        foreach (var add in operations.Where(one => one.Input.Key == read.Input.Key && one.Call <= read.Return))
            starts.Add(value -= Counter.Number(add.Input.Value));
        return Enumerable.Reverse(starts).Select(start => start.ToString(CultureInfo.InvariantCulture));
    }

    private static string ForShell(string text) =>
        text.Length > 0 && text.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is ':' or '-' or '.')
            ? text
            : $"'{text.Replace("'", @"'\''", StringComparison.Ordinal)}'";
}
