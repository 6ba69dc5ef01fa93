using FsCheck.Xunit;
using RaftKv.Classes;
using Xunit;

namespace RaftKv.Parts.Classes;

/// <summary>Stores any graph of objects as the state of a replicated class.</summary>
public sealed class SerializerProperties
{
    private static readonly string?[] _texts = [null, "", "\"\n", "\ud83d\ude00", "a\ud800"];

    private readonly ClassSerializer _serializer = new();

    [Property(MaxTest = 40, EndSize = 150)]
    public void A_copy_has_the_same_values_and_shares_the_same_objects(Plan[] plans)
    {
        var nodes = Build(plans);

        var copies = Copy(nodes);

        Assert.Equal(nodes.Select(node => Describe(node, nodes)), copies.Select(copy => Describe(copy, copies)));
    }

    [Property(MaxTest = 40)]
    public void The_order_in_which_a_table_was_filled_does_not_show(Plan[] plans)
    {
        var nodes = Build(plans);
        var bytes = _serializer.Serialize(nodes, nodes.GetType());

        foreach (var node in nodes)
        {
            node.Table = new(node.Table.Reverse(), node.Table.Comparer);
            node.Marks = [.. node.Marks.Reverse()];
        }

        Assert.Equal(bytes, _serializer.Serialize(nodes, nodes.GetType()));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(70)]
    public void Only_what_a_program_could_tell_from_its_copy_is_shared(int depth)
    {
        var word = new Word("w");
        int[] numbers = [1];
        var value = new Layer(null, [word, word], numbers, numbers);
        for (var layers = 0; layers < depth; layers++)
            value = new Layer(value, [], [], []);

        var copy = Copy(value);

        while (copy.Inner is { } inner)
            copy = inner;
        Assert.Equal([word, word], copy.Words);
        Assert.NotSame(copy.Words[0], copy.Words[1]);
        Assert.Same(copy.Numbers, copy.Same);
    }

    [Fact]
    public void A_value_that_depends_on_its_machine_or_has_no_stored_form_is_refused()
    {
        object[] values = [new DateTime(1, DateTimeKind.Local), new(), new int[1, 1], () => { }, (nint)1, (nuint)1];

        foreach (var value in values)
            Assert.Throws<NotSupportedException>(() => _serializer.Serialize(value, value.GetType()));
    }

    private static List<Vertex> Build(Plan[] plans)
    {
        var nodes = plans.Select(plan => new Vertex
        {
            Values = (_texts[plan.Text % _texts.Length], (char)plan.Letter, new Number(plan.Number)),
            Table = new(plan.IgnoresCase ? StringComparer.OrdinalIgnoreCase : null) { ["a"] = plan.Text, ["b"] = 1 },
            Marks = [new Word("w"), new Number(plan.Number), new Number(9)],
            Stack = new(["x", "y"]),
        }).ToList();
        foreach (var (number, plan) in plans.Index())
        {
            var friend = nodes[plan.Friend % nodes.Count];
            nodes[number].Next = nodes.ElementAtOrDefault(number + 1);
            nodes[number].Friends = plan.SharesList ? friend.Friends : [friend];
        }

        return nodes;
    }

    private static string Describe(Vertex node, List<Vertex> all) => string.Join(
        ' ', node.Values, node.Table["a"], node.Table.ContainsKey("A"), node.Marks.Count, string.Concat(node.Stack),
        all.IndexOf(node.Next!), all.FindIndex(node.Friends.Contains),
        all.FindIndex(other => other.Friends == node.Friends));

    private T Copy<T>(T value) => (T)_serializer.Deserialize(_serializer.Serialize(value, typeof(T)), typeof(T))!;

    public sealed record Plan(byte Text, short Letter, int? Number, bool IgnoresCase, byte Friend, bool SharesList);

    private sealed record Layer(Layer? Inner, IReadOnlyList<Word> Words, int[] Numbers, int[] Same);

    private abstract record Mark(int Weight);

    private sealed record Word(string Text) : Mark(Weight: 1);

    private sealed record Number(int? Value) : Mark(Weight: 2);

    private sealed class Vertex
    {
        public (string?, char, Mark) Values { get; init; }

        public required Dictionary<string, int> Table { get; set; }

        public required HashSet<Mark> Marks { get; set; }

        public required Stack<string> Stack { get; init; }

        public Vertex? Next { get; set; }

        public List<Vertex> Friends { get; set; } = [];
    }
}
