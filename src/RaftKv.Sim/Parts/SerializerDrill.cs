using RaftKv.Classes;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Stores drawn graphs of objects as the state of a replicated class. The copy must have the same values and share the
/// same objects, and the order in which a table was filled must not show in the bytes.
/// </summary>
internal sealed class SerializerDrill(Rig rig)
{
    private readonly ClassSerializer _serializer = new();

    public async Task RunAsync()
    {
        // A long chain is written in several lines.
        var nodes = Enumerable.Range(0, rig.Any(3, 70)).Select(_ => Draw()).ToList();
        foreach (var (number, node) in nodes.Index())
        {
            node.Next = nodes.ElementAtOrDefault(number + 1);
            node.Others = number > 0 && rig.OneIn(3)
                ? nodes[rig.Below(number)].Others
                : [nodes[rig.Below(nodes.Count)]];
        }

        var bytes = _serializer.Serialize(nodes, nodes.GetType());
        var copies = (List<Node>)_serializer.Deserialize(bytes, nodes.GetType())!;
        foreach (var (node, copy) in nodes.Zip(copies))
        {
            rig.Equal("the copy of an object", Describe(copy, copies), Describe(node, nodes));
            copy.Table = new(node.Table.Reverse(), node.Table.Comparer);
            copy.Marks = [.. node.Marks.Reverse()];
        }

        rig.Require(
            _serializer.Serialize(copies, nodes.GetType()).SequenceEqual(bytes), "equal states have other bytes");
        CheckSharing(depth: rig.Any(0, 70));
        var local = new DateTime(1, DateTimeKind.Local);
        foreach (var value in new object[] { local, new(), new int[1, 1], new Action(() => { }), (nint)1, (nuint)1 })
        {
            var failure =
                await Rig.FailureOfAsync(() => Task.FromResult(_serializer.Serialize(value, value.GetType())));
            rig.Equal($"the refusal of a {value.GetType()}", failure?.GetType(), typeof(NotSupportedException));
        }
    }

    /// <summary>Only what a program could tell from its copy is shared, however deep it lies.</summary>
    private void CheckSharing(int depth)
    {
        var word = new Word("w");
        int[] numbers = [1];
        var value = new Layer(null, [word, word], numbers, numbers, [10, 9], null);
        for (var layers = 0; layers < depth; layers++)
            value = new Layer(value, [], [], [], [], null);
        var bytes = _serializer.Serialize(value, typeof(Layer));
        var copy = (Layer)_serializer.Deserialize(bytes, typeof(Layer))!;
        while (copy.Inner is { } inner)
            copy = inner;
        rig.Require(copy is { Words: [{ Text: "w" }, _], Numbers: [1], Absent: null }, "a nested value changes");
        rig.Require(
            copy.Numbers == copy.Same && !ReferenceEquals(copy.Words[0], copy.Words[1]), "other objects are shared");
        rig.Same("the stored order of a set", copy.Set, [9, 10]);
        rig.Equal("whether a state has further lines", bytes.Contains((byte)'\n'), depth > 0);
    }

    private static string Describe(Node node, List<Node> all) =>
        $"{node.Values} {node.Table.Sum(pair => pair.Value)} {node.Table.ContainsKey("A")} {node.Marks.Count} "
        + $"{string.Concat(node.Stack)} {string.Concat(node.Texts)} {all.IndexOf(node.Next!)} "
        + $"{all.IndexOf(node.Others[0])} {all.FindIndex(other => other.Others == node.Others)}";

    private Node Draw() => new()
    {
        Values = (rig.Any(null, "", "\"\n", "\ud83d\ude00", "a\ud800"), rig.Any('a', '\udfff'), DrawMark()),
        Table = new(rig.Any(null, StringComparer.OrdinalIgnoreCase)) { ["a"] = rig.Below(9), ["b"] = 1 },
        Marks = [DrawMark(), DrawMark()],
        Stack = new(["x", "y"]),
        Texts = rig.OneIn(2) ? [] : ["z"],
    };

    private Mark DrawMark() => rig.OneIn(2) ? new Word(rig.Any("a", "b")) : new Number(rig.Any<int?>(null, 9, 10));

    private sealed record Layer(
        Layer? Inner, IReadOnlyList<Word> Words, int[] Numbers, int[] Same, HashSet<int> Set, List<int>? Absent);

    private abstract record Mark(int Weight);

    private sealed record Word(string Text) : Mark(Weight: 1);

    private sealed record Number(int? Value) : Mark(Weight: 2);

    private sealed class Node
    {
        public (string?, char, Mark) Values { get; init; }

        public required Dictionary<string, int> Table { get; set; }

        public required HashSet<Mark> Marks { get; set; }

        public required Stack<string> Stack { get; init; }

        public required string[] Texts { get; init; }

        public Node? Next { get; set; }

        public List<Node> Others { get; set; } = [];
    }
}
