using RaftKv.Linearizability.Models;
using RaftKv.Linearizability.Search;

namespace RaftKv.Linearizability.DataTypes;

/// <summary>
/// Transactions that append to lists and read them. If no element is appended twice to a list, the longest read of each
/// list shows the order of its appends, as in Elle (Kingsbury and Alvaro, 2020). Then the history is strictly
/// serializable if and only if these orders and real time form no cycle.
/// </summary>
internal sealed class AppendList : DataType
{
    private const int None = -1;

    public override bool KeepsElements => true;

    public override bool Step(KvModelState state, KvInput input, Outcome<KvOutput> outcome, out KvModelState next)
    {
        var actual = KvModel.Apply(state, input, out next);
        return !outcome.IsKnown || outcome.Value.IsTrueOf(actual);
    }

    public override string Describe(KvInput input, Outcome<KvOutput> outcome) => string.Join(
        " and ",
        input.Transaction!.Then.Select((step, i) =>
            step.Kind == KvKind.Append ? $"appended {Elements.Describe(step.Value)} to {step.Key}"
            : outcome.IsKnown ? $"read [{Elements.Describe(outcome.Value.Items![i].Output.Value)}] from {step.Key}"
            : $"read {step.Key}"));

    public override string? Remark(Operation<KvInput, KvOutput>[] core, Operation<KvInput, KvOutput>[] operations) =>
        core is not [var alone] ? null : alone.Outcome.Value.Items!
            .Select(read => Elements.Surplus(read.Output.Value, operations
                .Where(one => one.Call <= alone.Return)
                .SelectMany(one => one.Input.Transaction!.Then)
                .Where(step => step.Key == read.Key)
                .Select(step => step.Value)))
            .FirstOrDefault(remark => remark is not null);

    public override Decision Decide(Operation<KvInput, KvOutput>[] operations, Part part)
    {
        if (Collect(operations) is not { } lists)
            return default;

        // A transaction of unknown outcome took effect if a read shows it. Otherwise it may as well never do so.
        var seenBy = new int[operations.Length];
        Array.Fill(seenBy, None);
        foreach (var list in lists)
        {
            foreach (var (read, value) in list.Reads)
            {
                if (!list.Longest.StartsWith(value, StringComparison.Ordinal))
                    return Decision.Illegal(read.Operation, list.LongestReader);
            }

            foreach (var element in Elements.In(list.Longest))
            {
                if (!list.Unseen.Remove(element, out var append))
                    return Decision.Illegal(list.LongestReader);
                list.Seen.Add(append);
                seenBy[append.Operation] = list.LongestReader;
            }
        }

        var graph = new OrderGraph(part, seenBy);
        foreach (var list in lists)
            AddEdges(list, graph);
        return graph.Decide();
    }

    /// <summary>Sorts the steps by list. Returns null if an element is appended twice to the same list.</summary>
    private static Dictionary<string, Steps>.ValueCollection? Collect(Operation<KvInput, KvOutput>[] operations)
    {
        var lists = new Dictionary<string, Steps>();
        for (var operation = 0; operation < operations.Length; operation++)
        {
            var (steps, answers) = (operations[operation].Input.Transaction!.Then, operations[operation].Outcome);
            for (var i = 0; i < steps.Count; i++)
            {
                if (!lists.TryGetValue(steps[i].Key, out var list))
                    lists.Add(steps[i].Key, list = new());
                if (steps[i].Kind == KvKind.Append && !list.Unseen.TryAdd(steps[i].Value!, new(operation, i)))
                    return null;
                if (steps[i].Kind == KvKind.Append || !answers.IsKnown)
                    continue;
                var value = answers.Value.Items![i].Output.Value ?? "";
                list.Reads.Add((new(operation, i), value));
                if (value.Length > list.Longest.Length)
                    (list.Longest, list.LongestReader) = (value, operation);
            }
        }

        return lists.Values;
    }

    private static void AddEdges(Steps list, OrderGraph graph)
    {
        for (var i = 1; i < list.Seen.Count; i++)
            Order(list.Seen[i - 1], list.Seen[i]);
        var lastReads = new List<Position>();
        foreach (var (read, value) in list.Reads)
        {
            var count = Elements.Count(value);
            if (count > 0)
                Order(list.Seen[count - 1], read);
            if (count < list.Seen.Count)
                Order(read, list.Seen[count]);
            else
                lastReads.Add(read);
        }

        // Appends that nobody saw follow all of the last reads, in any order. One node between the two groups saves an
        // edge for each pair. If a transaction is in both groups, it must be that node.
        var unseen = list.Unseen.Values.Where(append => graph.TakesEffect(append.Operation)).Order().ToList();
        if (unseen.Count == 0 || lastReads.Count == 0)
            return;
        var readers = lastReads.Select(read => read.Operation).ToHashSet();
        var both = unseen.FindIndex(append => readers.Contains(append.Operation));
        var between = both >= 0 ? unseen[both] : new(graph.AddNode(), 0);
        foreach (var read in lastReads)
            Order(read, between);
        foreach (var append in unseen.Where(append => append.Operation != between.Operation))
            Order(between, append);

        // Steps of one transaction in the wrong order make an edge from it to itself, which is a cycle.
        void Order(Position first, Position second)
        {
            if (first.Operation != second.Operation || first.Step > second.Step)
                graph.AddEdge(first.Operation, second.Operation, list.LongestReader);
        }
    }

    private readonly record struct Position(int Operation, int Step) : IComparable<Position>
    {
        public int CompareTo(Position other) => (Operation, Step).CompareTo((other.Operation, other.Step));
    }

    /// <summary>The steps on one list.</summary>
    private sealed class Steps
    {
        public List<(Position Read, string Value)> Reads { get; } = [];

        /// <summary>The appends that the longest read shows, in order.</summary>
        public List<Position> Seen { get; } = [];

        public Dictionary<string, Position> Unseen { get; } = [];

        public string Longest { get; set; } = "";

        public int LongestReader { get; set; } = None;
    }
}
