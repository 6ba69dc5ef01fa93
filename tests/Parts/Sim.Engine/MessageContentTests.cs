using System.Collections.Immutable;
using RaftKv.Sim;
using RaftKv.Sim.World;
using Xunit;
using static RaftKv.Parts.Sim.Engine.SmallScenarios;

namespace RaftKv.Parts.Sim.Engine;

/// <summary>A message must not change, and traces show what it contains.</summary>
public sealed class MessageContentTests
{
    private static readonly Dictionary<string, Func<(object, Action)>> _changes = new()
    {
        ["a list"] = () => With(new List<int> { 1 }, list => list.Add(2)),
        ["bytes"] = () => With(new byte[100], bytes => bytes[99] = 1),
        ["a slice"] = () => With(new byte[9].AsMemory(0, 2), bytes => bytes.Span[1] = 1),
        ["a dictionary"] = () => With(new Dictionary<string, int> { ["x"] = 1 }, map => map["x"] = 2),
        ["a property"] = () => With(new Counter(), counter => counter.Value++),
        ["an item"] = () => With(ImmutableList.Create(new Counter()), list => list[0].Value++),
        ["a tuple"] = () => With((1, new HashSet<int>()), pair => pair.Item2.Add(1)),
    };

    private static readonly Dictionary<string, Func<(object, Action)>> _harmless = new()
    {
        ["a cache"] = () => With(new Counter(), counter => _ = counter.Text),
        ["a task"] = () => With(new TaskCompletionSource(), source => source.SetResult()),
        ["the rest of a buffer"] = () =>
        {
            var buffer = new byte[9];
            return (new Box((buffer.AsMemory(0, 2), new ArraySegment<byte>(buffer, 0, 2))), () => buffer[5] = 1);
        },
        ["structs"] = () => With((Guid.Empty, Ms(1), default(ImmutableArray<int>), new[] { (1, "a") }), _ => { }),
        ["a cycle"] = () =>
        {
            List<object> list = [];
            list.AddRange(list, list, list);
            return With(list, _ => { });
        },
    };

    public static TheoryData<string> Changes => [.. _changes.Keys];

    public static TheoryData<string> Harmless => [.. _harmless.Keys];

    [Theory]
    [MemberData(nameof(Changes))]
    public void A_change_fails_the_seed_before_the_delivery_and_after_it(string change)
    {
        Assert.Matches(
            @"^a message does not change: a sent a Box to a at 0\.0+ s, .*\(at 0\.0\d+ s\)$",
            Send(_changes[change], changeAfterMs: 0).Violation);
        Assert.Equal(SentMessages.Property, Send(_changes[change], changeAfterMs: 1000).Property);
    }

    [Theory]
    [MemberData(nameof(Harmless))]
    public void What_no_receiver_would_see_is_no_change(string what) =>
        Assert.Null(Send(_harmless[what], changeAfterMs: 0).Violation);

    [Fact]
    public void A_scenario_can_allow_a_handle() =>
        Assert.Null(Send(_changes["a property"], 0, world => world.AllowChanges<Counter>()).Violation);

    [Fact]
    public void A_world_without_a_scenario_notices_a_reply_that_changes()
    {
        var (world, log) = (new SimWorld(1), new List<int>());
        world.AddNode("a", async (node, _) =>
        {
            node.Serve<string>(_ => log);
            await node.AskAsync<List<int>>(node, "log", Ms(100));
            log.Add(1);
        }).Start();

        world.RunToEnd();

        Assert.Equal(SentMessages.Property, world.Failure?.Property);
    }

    [Fact]
    public void A_text_has_the_items_of_collections_and_the_ends_of_long_ones()
    {
        Assert.Equal(
            "Box { Content = [Box { Content = a }, null] }",
            MessageText.Of(new Box(ImmutableList.Create(new Box("a"), null))));
        Assert.Equal("[1, 2, 3, 4, … 92 more, 97, 98, 99, 100]", MessageText.Of(Enumerable.Range(1, 100).ToArray()));
        Assert.Equal(
            "([9, 10], [x: [1]])",
            MessageText.Of((new HashSet<int> { 10, 9 }, new Dictionary<string, List<int>> { ["x"] = [1] })));
    }

    [Fact]
    public void A_text_without_collections_is_that_of_ToString() => Assert.All(
        (object[])[new Box(null), new Box(new Box(1.5)), new Labelled(Ms(1), "x"), new Terse([1]), "text", (1, "a")],
        message => Assert.Equal($"{message}", MessageText.Of(message)));

    private static (object, Action) With<T>(T content, Action<T> change) => (new Box(content), () => change(content));

    private static SeedResult Send(
        Func<(object, Action)> create, int changeAfterMs, Action<SimWorld>? prepare = null) =>
        Calm(run =>
        {
            prepare?.Invoke(run.World);
            run.RunWithFaults(run.World.AddNode("a", async (node, _) =>
            {
                var (message, change) = create();
                node.Send(node, message);
                await Task.Delay(Ms(changeAfterMs), node.Time);
                change();
            }));
        }).Trace();

    private record Box(object? Content);

    private sealed record Labelled(object Content, string Label) : Box(Content);

    private sealed record Terse(int[] Items)
    {
        public override string ToString() => "terse";
    }

    private sealed class Counter
    {
        private string? _text;

        public int Value { get; set; }

        public string Text => _text ??= $"{Value}";
    }
}
