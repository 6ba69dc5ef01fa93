using System.Text;
using RaftKv.Classes;
using Xunit;

namespace RaftKv.Parts.Classes;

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
    public void A_chain_of_objects_may_have_any_length()
    {
        var last = new Folder();
        for (var number = 1; number <= 10_000; number++)
            last = new Folder { Parent = last, Favourite = new Link(number) };

        var copy = Copy(last);

        for (var number = 10_000; number >= 1; number--)
        {
            Assert.Equal(number, Assert.IsType<Link>(copy.Favourite).Target);
            copy = copy.Parent!;
        }

        Assert.Null(copy.Parent);
    }

    /// <summary>No path is long in such a graph, but a depth-first walk visits all users before it returns.</summary>
    [Fact]
    public void A_graph_of_friends_comes_back_with_the_same_bytes()
    {
        var users = Enumerable.Range(0, 1000).Select(number => new User { Number = number }).ToList();
        foreach (var user in users)
        {
            user.Friends[1] = users[(user.Number + 1) % users.Count];
            user.Friends[2] = users[user.Number * 7 % users.Count];
        }

        var copy = Copy(users);

        Assert.All(copy, user => Assert.Same(copy[user.Number * 7 % copy.Count], user.Friends[2]));
        Assert.Equal(_serializer.Serialize(users, users.GetType()), _serializer.Serialize(copy, copy.GetType()));
    }

    [Fact]
    public void A_set_finds_a_key_that_refers_to_the_set()
    {
        var alice = new User { Number = 1 };
        var bob = new User { Number = 2 };
        alice.Followers.Add(bob);
        bob.Followers.Add(alice);

        var copy = Copy(alice);

        Assert.True(Assert.Single(copy.Followers).Followers.TryGetValue(alice, out var found));
        Assert.Same(copy, found);
    }

    [Fact]
    public void A_chain_of_records_is_stored_up_to_its_limit_wherever_it_begins()
    {
        for (var depth = 0; depth < 100; depth++)
        {
            var folder = new Folder { Changes = ChainOf(400) };
            for (var level = 0; level < depth; level++)
                folder = new Folder { Parent = folder };

            var copy = Copy(folder);

            while (copy.Parent is not null)
                copy = copy.Parent;
            Assert.Equal(ChainOf(400), copy.Changes);
        }

        var refusal = Assert.Throws<NotSupportedException>(() => Copy(ChainOf(10_000)));
        Assert.StartsWith("Change.Before.Before", refusal.Message, StringComparison.Ordinal);
        Assert.Contains("nested more than 400 deep", refusal.Message, StringComparison.Ordinal);
    }

    /// <summary>The first character of a name, or a shortened title, may be half of an emoji.</summary>
    [Fact]
    public void Half_of_a_surrogate_pair_comes_back()
    {
        var cut = "a\U0001F600"[..2];
        HashSet<char> initials = ["\U0001F600"[0], "\U0001F914"[0], 'a'];

        Assert.Equal(cut, Copy(cut));
        Assert.Equal(cut, Copy(new Order(cut, [])).Name);
        Assert.Equal(initials.Order(), Copy(initials).Order());
        Assert.Equal(cut[1], Copy<char?>(cut[1]));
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

    private static Change? ChainOf(int length) =>
        Enumerable.Range(1, length).Aggregate((Change?)null, (before, number) => new Change(number, before));

    private sealed record Order(string Name, List<double> Prices);

    private sealed record Change(int Number, Change? Before);

    private sealed class User
    {
        public HashSet<User> Followers { get; } = [];

        public Dictionary<int, User> Friends { get; } = [];

        public string Name { get; set; } = "";

        public int Number { get; init; }

        public override bool Equals(object? obj) => obj is User other && other.Number == Number;

        public override int GetHashCode() => Number;
    }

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

        public Change? Changes { get; init; }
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
