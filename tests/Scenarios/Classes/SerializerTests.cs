using System.Text;
using RaftKv.Classes;
using Xunit;

namespace RaftKv.Scenarios.Classes;

/// <summary>The default serializer stores every field, or names the one that it cannot store.</summary>
public sealed class SerializerTests
{
    private static readonly ClassSerializer _serializer = new();

    [Fact]
    public void The_stored_form_stays()
    {
        var order = new Order("ä", [1.5, double.NaN]);
        var value = (order, new Dictionary<string, Order?>(StringComparer.Ordinal) { ["b"] = order, ["a"] = null });
        const string Stored = """{"Item1":{"Name":"ä","Prices":[1.5,"NaN"]},"Item2":{"$comparer":"Ordinal","""
            + "\"$items\":" + """[["a",null],["b",{"Name":"ä","Prices":{"$ref":2}}]]}}""";
        Assert.Equal(Stored, Encoding.UTF8.GetString(_serializer.Serialize(value, value.GetType())));
        var read = ((Order, Dictionary<string, Order?>))_serializer.Deserialize(
            Encoding.UTF8.GetBytes(Stored), value.GetType())!;
        Assert.Equal([1.5, double.NaN], read.Item2["b"]!.Prices);
    }

    [Fact]
    public void Collections_keep_their_order_and_their_comparer()
    {
        Assert.Equal([3, 2, 1], Copy(new Stack<int>([1, 2, 3])));
        Assert.Equal([1, 2, 3], Copy(new Queue<int>([1, 2, 3])));
        Assert.Equal([2, 1], Copy(new LinkedList<int>([2, 1])));
        Assert.Equal([2, 1], Copy<IReadOnlyList<int>>([2, 1]));
        Assert.Equal([2, 1], Copy(new OrderedDictionary<int, int?> { [2] = null, [1] = 1 }).Keys);
        Assert.Contains("A", Copy(new HashSet<string>(StringComparer.OrdinalIgnoreCase) { "a" }));
        Assert.Equal(["B", "a"], Copy(new SortedSet<string>(StringComparer.Ordinal) { "a", "B" }));
        Assert.Single(Copy(new SortedList<Guid, DayOfWeek>() { [Guid.Empty] = DayOfWeek.Friday }));
    }

    [Fact]
    public void Equal_hash_tables_give_equal_bytes()
    {
        HashSet<(int, string)> one = [(1, "a"), (2, "b")];
        HashSet<(int, string)> other = [(2, "b"), (1, "a")];
        Assert.Equal(_serializer.Serialize(one, one.GetType()), _serializer.Serialize(other, other.GetType()));
    }

    [Fact]
    public void Shared_objects_cycles_and_derived_types_come_back()
    {
        var root = new Folder();
        var child = new Folder { Parent = root };
        root.Children.Add(child);
        root.Favourite = child;
        child.Favourite = new Link(7);
        var copy = Copy(root);
        var copied = Assert.Single(copy.Children);
        Assert.Same(copy, copied.Parent);
        Assert.Same(copied, copy.Favourite);
        Assert.Equal(7, Assert.IsType<Link>(copied.Favourite).Target);
    }

    [Fact]
    public void A_new_field_gets_its_initial_value_and_a_lost_one_is_refused()
    {
        Assert.Empty(((Folder)_serializer.Deserialize("{}"u8.ToArray(), typeof(Folder))!).Children);
        var refusal = Assert.Throws<InvalidDataException>(
            () => _serializer.Deserialize("""{"Owner":1}"""u8.ToArray(), typeof(Folder)));
        Assert.Equal("Folder has no field Owner", refusal.Message);
    }

    [Fact]
    public void A_long_chain_is_stored_or_refused_but_never_unreadable()
    {
        var last = new Folder();
        for (var length = 1; length < 490; length++)
            last = new Folder { Parent = last };
        Assert.NotNull(Copy(last).Parent);
        for (var length = 0; length < 10_000; length++)
            last = new Folder { Parent = last };
        Assert.Throws<NotSupportedException>(() => Copy(last));
    }

    [Theory]
    [InlineData(typeof(Holder<Action>), "._value: the default serializer cannot store the type Action")]
    [InlineData(typeof(Holder<object>), "._value: the default serializer cannot store the type Object")]
    [InlineData(typeof(Holder<List<Holder<Random>>>), "._value._value: the default serializer cannot store")]
    [InlineData(typeof(Holder<ISet<int>>), "ISet<Int32>")]
    [InlineData(typeof(Holder<int[,]>), "._value")]
    [InlineData(typeof(OwnOrder), "OwnOrder.Names: the default serializer can store no comparer")]
    [InlineData(typeof(Waits), "Waits.RunAsync is asynchronous")]
    [InlineData(typeof(Overloads), "Overloads.Add has overloads")]
    public void A_host_refuses_a_class_and_names_the_member(Type type, string reason) => Assert.Contains(
        reason, Assert.Throws<NotSupportedException>(() => ReplicatedClass.ForServer(type)).Message,
        StringComparison.Ordinal);

    private static T Copy<T>(T value) =>
        (T)_serializer.Deserialize(_serializer.Serialize(value, typeof(T)), typeof(T))!;

    private sealed record Order(string Name, List<double> Prices);

    private abstract class Entry;

    private sealed class Link(int target) : Entry
    {
        public int Target => target;
    }

    private sealed class Folder : Entry
    {
        public HashSet<Folder> Children { get; } = [];

        public Folder? Parent { get; init; }

        public Entry? Favourite { get; set; }
    }

    private sealed class Holder<T>
    {
        private T? _value;

        public void Clear() => _value = _value is null ? _value : default;
    }

    private sealed class OwnOrder
    {
        public SortedSet<string> Names { get; } = new(Comparer<string>.Create((a, b) => a.Length - b.Length));
    }

    private sealed class Waits
    {
        private int _runs;

        public Task<int> RunAsync() => Task.FromResult(++_runs);
    }

    private sealed class Overloads
    {
        private long _sum;

        public long Add(int number) => _sum += number;

        public long Add(long number) => _sum += number;
    }
}
