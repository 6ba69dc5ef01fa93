using RaftKv.Platform;
using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.Parts.Sim.Engine;

public class DeterminismTests
{
    [Theory]
    [InlineData(DeliveryMode.Ordered)]
    [InlineData(DeliveryMode.ByteStream)]
    [InlineData(DeliveryMode.Adversarial)]
    public void Each_seed_always_gives_its_own_hash(object mode)
    {
        Assert.Equal(Run(new Decisions(1), (DeliveryMode)mode), Run(new Decisions(1), (DeliveryMode)mode));
        Assert.NotEqual(Run(new Decisions(1), (DeliveryMode)mode), Run(new Decisions(2), (DeliveryMode)mode));
    }

    [Fact]
    public void Recording_the_trace_does_not_change_the_hash()
    {
        var silent = Play(new Decisions(1), DeliveryMode.Ordered, recordsTrace: false);
        var recorded = Play(new Decisions(1), DeliveryMode.Ordered, recordsTrace: true);
        var other = Play(new Decisions(2), DeliveryMode.Ordered, recordsTrace: true);

        Assert.Empty(silent.TraceLines);
        Assert.NotEmpty(recorded.TraceLines);
        Assert.Equal(silent.TraceHash, recorded.TraceHash);
        Assert.NotEqual(other.TraceHash, recorded.TraceHash);
    }

    [Fact]
    public void A_zero_byte_does_not_make_a_trace_binary() => Assert.EndsWith(
        @"Put a\x00", $"{new TraceLine(1, "n1", TraceKind.Deliver, "Put a\0")}", StringComparison.Ordinal);

    [Fact]
    public void A_trace_has_aligned_columns_and_a_maximum_length()
    {
        var trace = new Trace(record: true, maxLines: 2);
        trace.Add(new TraceLine(1, "n1", TraceKind.Start, "dropped"));
        trace.Add(new TraceLine(12_345_678, "n2", TraceKind.Deliver, "from n1, 130 bytes"));
        trace.Add(new TraceLine(6_000_000_000, null, TraceKind.Fault, "all links healed"));
        var text = new StringWriter();
        trace.WriteTo(text);
        Assert.Equal(
            [
                "The first 1 lines are not kept.",
                "    1.2345678  n2        deliver     from n1, 130 bytes",
                "  600.0000000  -         fault       all links healed",
            ],
            text.ToString().Split(Environment.NewLine, StringSplitOptions.RemoveEmptyEntries).TakeLast(3));
    }

    [Fact]
    public void A_recorded_trace_shows_what_happened()
    {
        var world = Play(new Decisions(1), DeliveryMode.Ordered, recordsTrace: true);
        Assert.Contains(world.TraceLines, line => line.Contains("n1        start       incarnation 1"));
        Assert.Contains(world.TraceLines, line => line.Contains("deliver     from n1, 8 bytes"));
        Assert.Contains(world.TraceLines, line => line.Contains("crash       the power failed"));
    }

    private static UInt128 Run(Decisions decisions, DeliveryMode mode) =>
        Play(decisions, mode, recordsTrace: false).Trace.Hash.Value;

    /// <summary>Runs three nodes that send random messages, while one of them crashes and restarts.</summary>
    private static SimWorld Play(Decisions decisions, DeliveryMode mode, bool recordsTrace)
    {
        var conditions = new LinkConditions { Drop = new Ratio(1, 50), Reorder = new Ratio(1, 10) };
        var world = new SimWorld(decisions, new WorldOptions
        {
            Network = new NetworkOptions { Mode = mode, Conditions = conditions },
            RecordsTrace = recordsTrace,
        });
        string[] names = ["n1", "n2", "n3"];
        foreach (var name in names)
            world.AddNode(name, platform => new Chatter(platform, name, names).Start()).Start();
        world.After(TimeSpan.FromSeconds(1), () => world.Nodes[0].Crash(isPowerLoss: true));
        world.After(TimeSpan.FromSeconds(2), () => world.Nodes[0].Start());
        world.RunFor(TimeSpan.FromSeconds(4));
        Assert.Null(world.Failure);
        Assert.True(world.Network.MessageCount > 500);
        return world;
    }
}

/// <summary>Sends random numbers to all peers at random times, and reconnects when a connection ends.</summary>
internal sealed class Chatter(NodePlatform platform, string name, string[] names) : IConnectionHandler
{
    public void Start()
    {
        platform.Network.Listen(name, connection => connection.Start(this));
        foreach (var peer in names.Where(peer => peer != name))
            _ = ChatAsync(peer);
    }

    public void Received(ReadOnlySpan<byte> bytes)
    {
    }

    public void Closed(string reason)
    {
    }

    private async Task ChatAsync(string peer)
    {
        while (true)
        {
            var (connection, _) = await platform.Network.ConnectAsync(peer, CancellationToken.None);
            connection?.Start(this);
            do
            {
                await Task.Delay(TimeSpan.FromMilliseconds(platform.Entropy.Below(20)), platform.Time);
            }
            while (connection?.Send(BitConverter.GetBytes(platform.Entropy.NextUInt64())) == true);
        }
    }
}
