using RaftKv.Sim.World;
using Xunit;

namespace Labs.Tests;

/// <summary>The engine's messages without a connection, which the labs use through the public API.</summary>
public sealed class DatagramTests
{
    private readonly List<object> _received = [];

    [Fact]
    public void A_message_reaches_the_handler_and_the_trace_has_its_text()
    {
        var (world, sender, receiver) = Create(new LinkConditions());

        Send(world, sender, receiver, "hello");

        Assert.Equal(["hello"], _received);
        Assert.Contains(world.TraceLines, line => line.EndsWith("from a, hello", StringComparison.Ordinal));
    }

    [Fact]
    public void A_partition_and_a_crash_lose_messages_and_a_pause_holds_them()
    {
        var (world, sender, receiver) = Create(new LinkConditions());

        world.Partition([sender], [receiver]);
        Send(world, sender, receiver, "cut off");
        world.Heal();
        receiver.Crash(isPowerLoss: false);
        Send(world, sender, receiver, "down");
        receiver.Start();
        receiver.Pause();
        Send(world, sender, receiver, "paused");
        Assert.Empty(_received);
        receiver.Resume();
        world.RunToEnd();

        Assert.Equal(["paused"], _received);
    }

    [Theory]
    [InlineData(1, 0, 0)]
    [InlineData(0, 1, 2)]
    public void An_adversarial_network_drops_and_repeats(int drop, int duplicate, int arrivals)
    {
        var conditions = new LinkConditions { Drop = new(drop, 1), Duplicate = new(duplicate, 1) };
        var (world, sender, receiver) = Create(conditions);

        Send(world, sender, receiver, "hello");

        Assert.Equal(arrivals, _received.Count);
    }

    [Fact]
    public void A_node_sends_only_from_its_own_loop()
    {
        var (_, sender, receiver) = Create(new LinkConditions());

        Assert.Throws<InvalidOperationException>(() => sender.Send(receiver, "hello"));
    }

    private static void Send(SimWorld world, SimNode sender, SimNode receiver, string message)
    {
        sender.Post(() => sender.Send(receiver, message));
        world.RunToEnd();
    }

    private (SimWorld World, SimNode Sender, SimNode Receiver) Create(LinkConditions conditions)
    {
        var network = new NetworkOptions { Mode = DeliveryMode.Adversarial, Conditions = conditions };
        var world = new SimWorld(seed: 1, new WorldOptions { Network = network, RecordsTrace = true });
        var sender = world.AddNode("a", _ => { });
        var receiver = world.AddNode("b", _ => { });
        receiver.MessageHandler = (_, message) => _received.Add(message);
        sender.Start();
        receiver.Start();
        return (world, sender, receiver);
    }
}
