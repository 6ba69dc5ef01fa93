using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using RaftKv.Classes;
using Xunit;

namespace RaftKv.Parts.Classes;

/// <summary>
/// The state of a class with a version comes back exactly, also in other types, or is refused by name.
/// </summary>
public sealed class StateShapeTests
{
    private enum Phase
    {
        Ready,
        Done,
    }

    [StoredAs(nameof(Phase))]
    private enum LongerPhase
    {
        Ready,
        Paused,
        [StoredAs("Done")]
        Finished,
    }

    [Fact]
    public void A_new_field_gets_its_initial_value_in_every_kind_of_type()
    {
        var records = Upgrade<Item[], ItemRecord[]>([new("a@b"), new("c@d")]);
        Assert.Equal((3, 7), (records[0].Tries, records[1].Weight));
        Assert.NotSame(records[0].Notes, records[1].Notes);
        Assert.NotNull(records[0].Cache);
        Assert.Equal(7, Upgrade<Item, ItemStruct>(new("a@b")).Weight);
        Assert.Equal(7, Upgrade<Item, CheckedItem>(new("a@b")).Weight);
    }

    [Fact]
    public void A_class_without_a_version_gets_initial_values_too_and_is_never_refused()
    {
        var bytes = """{"Name":"a"}"""u8.ToArray();
        Assert.Equal(7, ((ItemRecord)new ClassSerializer().Deserialize(bytes, typeof(ItemRecord))!).Weight);
        Assert.Equal(0, ((Derived)new ClassSerializer().Deserialize(bytes, typeof(Derived))!).Length);
    }

    [Theory]
    [InlineData(typeof(Next<Derived>), "Derived.Length has no initial value")]
    [InlineData(typeof(Next<Drawn>), "Drawn.Id has no initial value")]
    [InlineData(typeof(Next<Renamed>), "Renamed.Name is gone")]
    [InlineData(typeof(Next<string>), "Value was Item and is String now")]
    [InlineData(typeof(Holder<ItemStruct>), "ItemStruct.Weight is new, so raise the version")]
    public void Code_that_cannot_run_the_stored_version_is_refused(Type newer, string reason)
    {
        var stored = ReplicatedClass.ForServer(typeof(Holder<Item>)).Newest;
        var refusal = Assert.Throws<IOException>(() => ReplicatedClass.ForServer(newer).Create(stored));
        Assert.Contains(reason, refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_new_member_of_an_enum_changes_no_value() => Assert.Equal(
        [LongerPhase.Finished, (LongerPhase)9], Upgrade<Phase[], List<LongerPhase>>([Phase.Done, (Phase)9]));

    [Fact]
    public void Objects_that_a_removed_field_has_shared_stay()
    {
        var links = new List<Link> { new() };
        while (links.Count < 50_000)
            links.Add(new Link { Before = links[^1] });
        foreach (var index in new[] { links, [links[^1]] })
        {
            var count = 0;
            for (var link = Upgrade<Indexed, Unindexed>(new(index, links[^1])).Last; link is not null;
                link = link.Before)
                count++;
            Assert.Equal(links.Count, count);
        }
    }

    [Fact]
    public void Shared_arrays_and_collections_behind_interfaces_stay_what_they_are()
    {
        byte[] bytes = [1];
        int[] numbers = [2];
        var (first, second, list, array) = Copy((bytes, bytes, (IList<int>)numbers, numbers));
        Assert.Same(first, second);
        Assert.Same(list, array);
        Assert.IsType<HashSet<int>>(Copy<IReadOnlyCollection<int>>(new HashSet<int> { 1 }));
        Assert.Equal(FileShare.Read | FileShare.Delete, Copy(FileShare.Read | FileShare.Delete));
        Assert.Throws<NotSupportedException>(() => Copy(new SortedSet<int> { 1 }.GetViewBetween(0, 2)));
    }

    [Theory]
    [InlineData(typeof(Holder<Four>), "inline array")]
    [InlineData(typeof(Holder<Change>), "Changed<T> is generic")]
    [InlineData(typeof(Holder<Twin>), "exactly one type Same")]
    [InlineData(typeof(Holder<IEnumerable<int>>), "may be a view")]
    [InlineData(typeof(Holder<Viewing>), "in Keys, a KeyCollection")]
    [InlineData(typeof(Holder<List<Team>>), "in Names, strings are sorted by culture")]
    [InlineData(typeof(Holder<SortedSet<(int, string)>>), "by culture")]
    public void A_host_refuses_what_would_change(Type type, string reason) => Assert.Contains(
        reason, Assert.Throws<NotSupportedException>(() => ReplicatedClass.ForServer(type)).Message,
        StringComparison.Ordinal);

    [Fact]
    public void A_deep_argument_does_not_enter_the_log()
    {
        var code = ReplicatedClass.ForServer(typeof(Chains));
        var chain = Enumerable.Range(0, 490).Aggregate(new Chain(null, 0), (inner, n) => new Chain(inner, n));
        Assert.Throws<NotSupportedException>(() => code.Methods.Single().Encode([chain], code.Rules));
        var ofOldClient = code.Methods.Single().Encode([chain], code.RulesOf(RaftKv.KeyValue.HostedVersion.None));
        Assert.Contains("nested more than", code.WhyUnknown(ofOldClient, code.Newest), StringComparison.Ordinal);
    }

    [Fact]
    public void Immutable_collections_and_interfaces_behave_as_before()
    {
        var anyCase = StringComparer.OrdinalIgnoreCase;
        Assert.Equal([2, 1], Copy(ImmutableArray.Create(2, 1)).ToArray());
        Assert.True(Copy(default(ImmutableArray<int>)).IsDefault);
        Assert.IsType<ImmutableList<int>>(Copy<IReadOnlyList<int>>(ImmutableList.Create(2, 1)));
        Assert.Equal([1, 2], Copy<IImmutableQueue<int>>(ImmutableQueue.Create(1, 2)));
        Assert.Equal([2, 1], Copy(ImmutableStack.Create(1, 2)).ToArray());
        Assert.Equal(["a", "B"], Copy(ImmutableSortedSet.Create<string>(anyCase, "B", "a")).ToArray());
        Assert.Equal(new Item("a"), Assert.Single(Copy(ImmutableHashSet.Create(new Item("a")))));
        Assert.Equal(1, Copy(ImmutableDictionary.Create<string, int>(anyCase).Add("a", 1))["A"]);
        Assert.Equal(2, Copy(ImmutableSortedDictionary<int, int>.Empty.Add(1, 2))[1]);
        Assert.Equal(1, Copy<IDictionary<string, int>>(new SortedList<string, int>(anyCase) { ["a"] = 1 })["A"]);
        Assert.IsType<SortedSet<int>>(Copy<IReadOnlySet<int>>(new SortedSet<int> { 1 }));
        Assert.Equal(KeyValuePair.Create("a", 1), Copy(KeyValuePair.Create("a", 1)));
    }

    [Fact]
    public void Equal_priorities_keep_their_turn()
    {
        var queue = new PriorityQueue<int, int>(Enumerable.Range(0, 100).Select(item => (item, item * 7 % 3)));
        queue.Dequeue();
        var copy = Copy(queue);
        while (queue.Count > 0)
            Assert.Equal(queue.Dequeue(), copy.Dequeue());
    }

    private static T Copy<T>(T value) => Upgrade<T, T>(value);

    private static TNew Upgrade<TOld, TNew>(TOld value)
    {
        var old = ReplicatedClass.ForServer(typeof(Holder<TOld>)).Create();
        ((Holder<TOld>)old.Value).Value = value;
        var code = ReplicatedClass.ForServer(typeof(Next<TNew>));
        var loaded = code.Load(old.Save(), old.Rules.Version);
        if (loaded.Rules.HasAllFields)
            Assert.Equal(old.Save(), loaded.Save());
        return ((Next<TNew>)loaded.Upgrade(code.Newest, convertsTimers: true).Value).Value!;
    }

    [ClassVersion(1)]
    private class Holder<T>
    {
        public T? Value { get; set; }
    }

    [ClassVersion(2)]
    private sealed class Next<T> : Holder<T>;

    private sealed class Chains : Holder<Chain>
    {
        public void Set(Chain chain) => Value = chain;
    }

    private sealed record Chain(Chain? Inner, int Number);

    private sealed record Item(string Name);

    [StoredAs(nameof(Item))]
    private sealed record ItemRecord(string Name, int Tries = 3)
    {
        [field: NonSerialized]
        public List<int> Cache { get; } = [];

        public int Weight { get; set; } = 7;

        public List<string> Notes { get; } = [];
    }

    [StoredAs(nameof(Item))]
    private readonly record struct ItemStruct(string Name)
    {
        public int Weight { get; } = 7;
    }

    [StoredAs(nameof(Item))]
    private sealed class CheckedItem(string name)
    {
        public string Name { get; } = name is [_, '@', ..] ? name : throw new ArgumentException(name);

        public int Weight { get; } = 7;
    }

    [StoredAs(nameof(Item))]
    private sealed record Derived(string Name)
    {
        public int Length { get; } = Name.Length;
    }

    [StoredAs(nameof(Item))]
    private sealed record Drawn(string Name)
    {
        public Guid Id { get; } = Guid.NewGuid();
    }

    [StoredAs(nameof(Item))]
    private sealed record Renamed(string Title);

    private sealed class Link
    {
        public Link? Before { get; init; }
    }

    private sealed record Indexed(List<Link> Index, Link Last);

    [StoredAs(nameof(Indexed)), Removed("Index")]
    private sealed record Unindexed(Link Last);

    [InlineArray(4)]
    private struct Four
    {
        private int _item;
    }

    private abstract record Change;

    private sealed record Changed<T>(T Value) : Change;

    private record Twin
    {
        public sealed record Same : Twin;
    }

    private sealed record Same : Twin;

    private sealed class Viewing
    {
        public IReadOnlyCollection<int> Keys { get; } = new Dictionary<int, int>().Keys;
    }

    private sealed record Team(int Number)
    {
        public SortedSet<string> Names { get; } = [];
    }
}
