using System.Collections.Immutable;
using FsCheck.Xunit;
using RaftKv.Classes;
using RaftKv.Classes.Json;
using Xunit;

namespace RaftKv.Parts.Classes;

/// <summary>The hash of a state follows its values, and no harmless refactoring changes it.</summary>
public sealed class ValueHashTests
{
    /// <summary>Each step makes a node of earlier ones. Their texts are the model.</summary>
    [Property(MaxTest = 300)]
    public void Generated_states_have_equal_hashes_exactly_if_they_have_equal_values(Step[] steps, Step change)
    {
        steps = steps[..Math.Min(steps.Length, 9)];
        Step[] changed = [.. steps.SkipLast(1), change];

        var (shared, copied, other) = (Build(steps, shares: true), Build(steps, shares: false), Build(changed, true));

        Assert.Equal(HashOf(shared), HashOf(copied));
        Assert.Equal(TextOf(shared) == TextOf(other), HashOf(shared) == HashOf(other));
    }

    [Fact]
    public void Harmless_refactorings_keep_the_hash()
    {
        Same<IReadOnlyList<int>>([1, 2], (int[])[1, 2], new List<int> { 1, 2 }, ImmutableArray.Create(1, 2));
        Same<IReadOnlyList<int>>([], new List<int>(), ImmutableList<int>.Empty);
        Same<IReadOnlySet<string>>(
            new HashSet<string> { "b", "a" }, new HashSet<string>(StringComparer.Ordinal) { "a", "b" },
            new SortedSet<string>(StringComparer.Ordinal) { "a", "b" }, ImmutableHashSet.Create("a", "b"));
        Assert.Equal(HashOf<short>(-7), HashOf(-7L));
        Assert.Equal(HashOf(new Dictionary<int, int> { [2] = 1, [1] = 2 }),
            HashOf(new SortedList<long, int> { [1] = 2, [2] = 1 }));
        byte[] bytes = [1];
        Same<byte[][]>([bytes, bytes], [[1], [1]]);

        static void Same<T>(params T[] values) => Assert.Single(values.Select(HashOf).Distinct());
    }

    [Fact]
    public void Other_values_have_other_hashes()
    {
        Differ<int[]>([1, 2], [2, 1], [1], [], [0]);
        Differ<int[][]>([[1], []], [[], [1]], [[1]]);
        Differ<int?>(null, 0, 1);
        Differ<string?>(null, "", "\0");
        Differ<Dictionary<int, int>>(
            new() { [1] = 2, [3] = 4 }, new() { [1] = 4, [3] = 2 }, new() { [2] = 1, [4] = 3 });
        Differ<HashSet<string>>(["a"], new(["a"], StringComparer.OrdinalIgnoreCase));

        static void Differ<T>(params T[] values) =>
            Assert.Equal(values.Length, values.Select(HashOf).Distinct().Count());
    }

    [Fact]
    public void A_long_ring_has_one_hash_before_and_after_its_snapshot()
    {
        var first = new Node();
        var last = first;
        for (var number = 1; number < 100_000; number++)
            last = new Node { Number = number, Table = { [$"{number % 7}"] = last, ["first"] = first } };
        first.Parts = [last];
        var code = new ReplicatedClass(typeof(Cell<Node>));
        var instance = code.Create();
        ((Cell<Node>)instance.Value).Value = last;

        var before = instance.Survey().Fields;
        Assert.Equal(before, code.Load(instance.Save()).Survey().Fields);
        first.Number++;
        Assert.NotEqual(before[1].ValueHash, instance.Survey().Fields[1].ValueHash);
    }

    private static ulong HashOf<T>(T value) => GraphWriter.Survey(
        new Cell<T> { Value = value }, typeof(Cell<T>), StoredFormat.CompleteState).Fields[0].ValueHash!.Value;

    private static string TextOf(Node node) =>
        $"{node.Number}[{string.Join(",", node.Parts.Select(TextOf))}]"
        + "{" + string.Join(",", node.Table.Select(one => $"{one.Key}:{TextOf(one.Value)}")
            .Order(StringComparer.Ordinal))
        + "}";

    private static Node Build(Step[] steps, bool shares)
    {
        Dictionary<int, Node> built = [];
        return NodeAt(steps.Length);

        Node NodeAt(int count)
        {
            if (count == 0)
                return new Node();
            if (shares && built.TryGetValue(count, out var known))
                return known;
            var step = steps[count - 1];
            Node[] parts = [NodeAt(count - 1), NodeAt(step.Other % count)];
            var node = built[count] = new Node { Number = step.Number % 2 };
            if (!step.IsTable)
                node.Parts = shares ? parts : parts.ToList();
            foreach (var position in !step.IsTable ? [] : shares ? (int[])[0, 1] : [1, 0])
                node.Table[$"{position}"] = parts[position];
            return node;
        }
    }

    public sealed record Step(byte Number, byte Other, bool IsTable);

    private sealed class Node
    {
        public int Number { get; set; }

        public IReadOnlyList<Node> Parts { get; set; } = [];

        public Dictionary<string, Node> Table { get; } = [];
    }

    [ClassVersion(1)]
    private sealed class Cell<T>
    {
        public T? Value { get; set; }
    }
}
