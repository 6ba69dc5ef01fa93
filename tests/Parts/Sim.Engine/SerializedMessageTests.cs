using System.Text.Json.Serialization;
using RaftKv.Platform;
using RaftKv.Sim;
using Xunit;
using static RaftKv.Parts.Sim.Engine.SmallScenarios;

namespace RaftKv.Parts.Sim.Engine;

/// <summary>A world with a serializer delivers copies, and fails a seed whose message would not arrive whole.</summary>
public sealed partial class SerializedMessageTests
{
    private static readonly Dictionary<string, (object Message, string Failure)> _slips = new()
    {
        ["a field"] = (new Vote { Term = 3 }, "Vote.Term is 3, but arrives as 0"),
        ["a private setter"] = (new Counter().Raised(), "Counter.Count is 1, but arrives as 0"),
        ["a tuple"] = (new Box<(int, int)>((0, 2)), "Box`1.Item.Item2 is 2, but arrives as 0"),
        ["a subclass"] = (new Box<Shape>(new Circle(2)), "Box`1.Item is a Circle, but arrives as a Shape"),
        ["an item"] = (new Box<Vote[]>([new(), new() { Term = 1 }]), "Box`1.Item[1].Term is 1, but arrives as 0"),
        ["an unlisted type"] = (new Circle(1), "Add [JsonSerializable(typeof(Circle))] to Messages"),
        ["too many bytes"] = (new Box<string>(new('x', 16 << 20)), "but the limit is 16777216"),
    };

    public static TheoryData<string> Slips => [.. _slips.Keys];

    [Theory]
    [MemberData(nameof(Slips))]
    public void A_message_that_would_not_arrive_whole_fails_the_seed(string slip) =>
        Assert.Contains(_slips[slip].Failure, Send(_slips[slip].Message).Violation, StringComparison.Ordinal);

    [Fact]
    public void A_table_in_another_order_is_not_searched_for_each_item()
    {
        const int Items = 1000;
        // The copy has the default order.
        var table = new SortedDictionary<int, int>(
            Enumerable.Range(0, Items).ToDictionary(key => key), Comparer<int>.Create((one, other) => other - one));
        long bytes = 0;

        var result = Send(
            new Table(table), before: () => bytes = -GC.GetAllocatedBytesForCurrentThread(),
            after: () => bytes += GC.GetAllocatedBytesForCurrentThread());

        Assert.Null(result.Violation);
        Assert.InRange(bytes, Items, Items * 20_000);
    }

    [Fact]
    public void The_receiver_gets_a_copy_from_the_moment_of_sending()
    {
        List<int> numbers = [1, 2];
        var sent = new Rich(numbers, new() { ["b"] = [1], ["a"] = [] }, 4, DateTimeOffset.UnixEpoch) { Local = 9 };
        Rich? received = null;

        var result = Send(sent, after: numbers.Clear, receive: message => received = (Rich)message);

        Assert.Null(result.Violation);
        Assert.Equal([1, 2], received!.Numbers);
        Assert.Equal(((object?)4, 0), (received.Choice.Value, received.Local));
    }

    [Theory]
    [InlineData(false, "need a serializer. Call SerializeWith")]
    [InlineData(true, "There is no host 'b'. The hosts are a.")]
    public void A_protocol_needs_a_serializer_and_the_name_of_a_host(bool serializes, string failure)
    {
        var result = Calm(run =>
        {
            if (serializes)
                run.World.SerializeWith(Messages.Default);
            run.RunWithFaults(run.World.AddNode("a", async (node, _) => ((INode)node).Send("b", new Vote())));
        }).Trace();

        Assert.Contains(failure, result.Violation, StringComparison.Ordinal);
    }

    private static SeedResult Send(
        object message, Action? before = null, Action? after = null, Action<object>? receive = null)
    {
        return Calm(run =>
        {
            run.World.SerializeWith(Messages.Default);
            run.RunWithFaults(run.World.AddNode("a", RunAsync));
        }).Trace();

        async Task RunAsync(INode node, NodePlatform platform)
        {
            node.On<object>((_, copy) => receive?.Invoke(copy));
            before?.Invoke();
            node.Send("a", message);
            after?.Invoke();
        }
    }

    internal union Choice(int, string);

    internal sealed record Box<T>(T Item);

    internal sealed record Table(SortedDictionary<int, int> Items);

    internal record Shape;

    internal sealed record Circle(int Radius) : Shape;

    internal sealed record Rich(
        IReadOnlyList<int> Numbers, Dictionary<string, byte[]> Values, Choice Choice, DateTimeOffset? At)
    {
        [JsonIgnore]
        public int Local { get; init; }
    }

    internal sealed class Vote
    {
        public int Term;
    }

    internal sealed class Counter
    {
        public int Count { get; private set; }

        public Counter Raised() => new() { Count = Count + 1 };
    }

    [JsonSerializable(typeof(Vote)), JsonSerializable(typeof(Counter)), JsonSerializable(typeof(Rich))]
    [JsonSerializable(typeof(Box<(int, int)>)), JsonSerializable(typeof(Box<Shape>))]
    [JsonSerializable(typeof(Box<Vote[]>)), JsonSerializable(typeof(Box<string>)), JsonSerializable(typeof(Table))]
    internal sealed partial class Messages : JsonSerializerContext;
}
