using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Rigs;
using RaftKv.Rpc;
using Xunit;

namespace RaftKv.Parts.Rpc;

/// <summary>A link finds its peer however long a connection takes to open, and still finds it soon.</summary>
public sealed class SlowConnectTests : IDisposable
{
    private static readonly TimeSpan _step = TimeSpan.FromMilliseconds(100);

    private readonly RpcWorld _world = new();
    private readonly SlowNetwork _network;
    private readonly PeerLink _link;

    public SlowConnectTests()
    {
        _network = new SlowNetwork(_world);
        var platform = _world.Platform with { Network = _network };
        _link = new PeerLink(platform, new RpcIdentity("c", new NodeId(2)), new NodeId(1), "one", _world.Options);
    }

    public void Dispose()
    {
        _link.Dispose();
        _world.Dispose();
    }

    [Theory]
    [InlineData(1.5, 2)]
    [InlineData(7, 8)]
    [InlineData(40, 110)]
    public void A_slow_connection_opens(double seconds, int withinSeconds)
    {
        _network.Delay = TimeSpan.FromSeconds(seconds);

        SendFor(TimeSpan.FromSeconds(withinSeconds));

        Assert.NotEmpty(_world.Messages);
        Assert.Single(_world.Network.Dialled);
        Assert.Equal(0, _network.Running);
    }

    [Fact]
    public void A_long_partition_does_not_delay_the_connection_after_it()
    {
        _network.Delay = Timeout.InfiniteTimeSpan;
        SendFor(TimeSpan.FromMinutes(5));
        Assert.Equal(2, _network.MostRunning);

        _network.Delay = TimeSpan.Zero;
        SendFor(_world.Options.ConnectTimeout + _world.Options.MaxBackoff + _step);

        Assert.NotEmpty(_world.Messages);
        Assert.Equal(0, _network.Running);
    }

    [Fact]
    public void The_time_for_the_welcome_grows()
    {
        var rounds = 0;
        while (_world.Messages.Count == 0 && rounds++ < 5)
        {
            // The network delivers nothing for 3 s after each dial.
            Send();
            _world.Time.Advance(TimeSpan.FromSeconds(3));
            _world.Network.Deliver();
            _world.Time.Advance(_world.Options.MaxBackoff);
        }

        Assert.Single(_world.Messages);
        Assert.Equal(3, _world.Network.Dials);
    }

    [Fact]
    public void The_problem_names_the_failure_of_a_slow_attempt()
    {
        _world.Server.Dispose();
        _network.Delay = TimeSpan.FromSeconds(1.5);

        SendFor(TimeSpan.FromSeconds(3));

        Assert.Equal(
            "unreachable: name look-up, TCP and TLS took more than 1000 ms; before that: nobody listens",
            _link.Problem);
    }

    [Fact]
    public void An_overdue_attempt_ends_by_itself_and_with_its_link()
    {
        _network.Delay = Timeout.InfiniteTimeSpan;
        Send();
        _world.Time.Advance(_world.Options.ConnectTimeout);
        _world.Time.Advance(8 * _world.Options.ConnectTimeout);
        Assert.Equal(0, _network.Running);

        SendFor(TimeSpan.FromSeconds(2));
        Assert.Equal(2, _network.Running);
        _link.Dispose();
        Assert.Equal(0, _network.Running);
    }

    [Fact]
    public void A_Clerk_reaches_a_far_server_that_has_no_room_for_idle_connections()
    {
        SynchronizationContext.SetSynchronizationContext(_world.Platform.Loop);
        _network.Delay = TimeSpan.FromMilliseconds(400);
        var options = new ClerkOptions { Endpoints = ["one", "nowhere"], ClusterId = "c" };
        var clerk = _world.NewClerk(options, _network);

        _ = clerk.GetAsync("k").AsTask();
        for (var steps = 0; steps < 500 && _world.Commands.Count == 0; steps++)
        {
            foreach (var idle in _world.Network.Dialled)
                idle.Other.Dispose();
            _world.Time.Advance(TimeSpan.FromMilliseconds(10));
            _world.Network.Deliver();
        }

        Assert.Single(_world.Commands);
        Assert.Equal(2, _world.Network.Dialled.Count);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_client_that_waits_for_an_overdue_attempt_dials_when_that_ends(bool fails)
    {
        SynchronizationContext.SetSynchronizationContext(_world.Platform.Loop);
        var timeout = _world.Options.ConnectTimeout;
        var results = new List<ConnectResult>();
        var platform = _world.Platform with { Network = _network, Entropy = new LowestDraws() };
        using var attempts = new ConnectAttempts(platform, "one", timeout, results.Add) { MayBeBalanced = true };
        _network.Delay = fails ? timeout * 8.5 : Timeout.InfiniteTimeSpan;
        _network.IsLost = true;
        attempts.Begin();
        _world.Time.Advance(timeout);
        _world.Time.Advance(timeout * 7.25);
        _network.Delay = TimeSpan.Zero;
        _network.IsLost = false;
        attempts.Begin();
        Assert.Empty(_world.Network.Dialled);

        _world.Time.Advance(timeout * 0.8);

        Assert.Equal([false, true], results.Select(result => result.Connection is not null));
    }

    private void Send()
    {
        // In xunit's context, the test would not end while an attempt to connect is running.
        SynchronizationContext.SetSynchronizationContext(_world.Platform.Loop);
        _link.Send(RpcWorld.Vote());
    }

    private void SendFor(TimeSpan duration)
    {
        for (var passed = TimeSpan.Zero; passed < duration; passed += _step)
        {
            Send();
            _world.Network.Deliver();
            _world.Time.Advance(_step);
            _world.Network.Deliver();
        }
    }

    private sealed class LowestDraws : IEntropy
    {
        public int Below(int exclusiveMax) => 0;

        public ulong NextUInt64() => 0;
    }

    private sealed class SlowNetwork(RpcWorld world) : INetwork
    {
        public TimeSpan Delay { get; set; }

        /// <summary>Whether an attempt that begins now fails after its delay.</summary>
        public bool IsLost { get; set; }

        public int Running { get; private set; }

        public int MostRunning { get; private set; }

        public IDisposable Listen(string address, Action<IConnection> accept) => throw new NotSupportedException();

        public async ValueTask<ConnectResult> ConnectAsync(string address, CancellationToken cancellationToken)
        {
            var reached = IsLost ? "nowhere" : address;
            Running++;
            MostRunning = Math.Max(MostRunning, Running);
            await Task.Delay(Delay, world.Time, cancellationToken).ConfigureAwait(
                ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);
            Running--;
            return cancellationToken.IsCancellationRequested
                ? new ConnectResult(null, "cancelled")
                : await world.Network.ConnectAsync(reached, cancellationToken);
        }
    }
}
