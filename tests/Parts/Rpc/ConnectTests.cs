using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Parts.Wire;
using RaftKv.Rigs;
using RaftKv.Rpc;
using RaftKv.Wire;
using Xunit;

namespace RaftKv.Parts.Rpc;

public sealed class ConnectTests : IDisposable
{
    private readonly RpcWorld _world = new();

    public void Dispose() => _world.Dispose();

    [Theory]
    [InlineData("other", 0, "n1 does not belong to cluster 'other'")]
    [InlineData("c", 2, "this is n1, not n2")]
    public void A_client_of_another_cluster_is_refused_with_the_reason(string cluster, int expected, string reason)
    {
        using var channel = _world.Channel(cluster, expected);
        var call = channel.CallAsync(RpcWorld.Put(1), RpcWorld.Second, default);
        _world.Network.Deliver();
        Assert.Equal(RpcOutcome.Refused, call.Now().Outcome);
        Assert.Contains(reason, call.Now().Reason, StringComparison.Ordinal);
        Assert.Empty(_world.Commands);
        var next = channel.CallAsync(RpcWorld.Put(2), RpcWorld.Second, default);
        Assert.Equal(RpcOutcome.Refused, next.Now().Outcome);
        Assert.Equal(1, _world.Network.Dials);
    }

    /// <summary>The simulated network may let one write overtake another.</summary>
    [Fact]
    public void A_server_that_has_heard_of_its_cluster_tells_that_in_one_write_with_its_next_answer()
    {
        using var channel = _world.Channel();
        var call = channel.CallAsync(RpcWorld.Put(1), RpcWorld.Second, default);
        _world.Network.Deliver();
        _world.Server.HeardCluster = (7, 1);

        _world.Commands[0].Reply.Send(RpcWorld.Ok("done"));

        var welcome = Hello.WriteWelcome(new(), ProtocolVersions.Supported.Newest, 7, 1).ToArray();
        Assert.Equal(welcome, Assert.Single(_world.Connection.Inbound)[..welcome.Length]);
        _world.Network.Deliver();
        Assert.Equal(KvStatus.Ok, call.Now().Reply?.Status);
    }

    [Fact]
    public void Refusals_are_logged_at_a_limited_rate_with_a_count()
    {
        var log = new FakeLogger();
        var refusals = new ThrottledWarnings(log, _world.Time, "Refused");
        for (var i = 0; i < 100; i++)
        {
            refusals.Add("stranger:1", "wrong cluster");
            _world.Time.Advance(TimeSpan.FromMilliseconds(150));
        }

        Assert.Equal(
            [
                "Refused stranger:1: wrong cluster",
                "Refused stranger:1: wrong cluster; 66 more since the last warning",
            ],
            log.Lines);
    }

    [Fact]
    public void Silent_and_malformed_connections_are_logged_at_a_limited_rate()
    {
        var log = new FakeLogger();
        using var world = new RpcWorld(logging: log);
        for (var i = 0; i < 100; i++)
        {
            world.Stranger().Send("GET / HTTP/1.1\r\n\r\n"u8);
            world.Stranger();
        }

        world.Network.Deliver();
        world.Time.Advance(world.Options.StallTimeout);
        Assert.Single(log.Lines);
        Assert.StartsWith("Refused ", log.Lines[0], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(1, 1, true)]
    [InlineData(1, 2, false)]
    [InlineData(0, 2, true)]
    [InlineData(1, 0, true)]
    public void A_server_of_another_cluster_with_the_same_name_is_refused(ulong own, ulong others, bool isLetIn)
    {
        var log = new FakeLogger();
        using var world = new RpcWorld(logging: log) { Founding = own };
        using var link = world.Link(founding: others);

        link.Send(RpcWorld.Vote());
        world.Network.Deliver();

        Assert.Equal(isLetIn ? 1 : 0, world.Messages.Count);
        Assert.Equal(!isLetIn, log.Lines.Exists(line => line.Contains(
            "n1 belongs to another cluster 'c', created with other members", StringComparison.Ordinal)));
    }

    [Fact]
    public void A_client_that_a_starting_server_has_welcomed_learns_the_cluster_with_its_first_answer()
    {
        using var world = new RpcWorld();
        var trust = new EndpointTrust(["one"]);
        using var channel = new RpcChannel(
            world.Platform, new RpcIdentity("c", NodeId.None) { Trust = trust }, "one", NodeId.None, world.Options);
        var call = channel.CallAsync(RpcWorld.Put(1), RpcWorld.Second, CancellationToken.None);
        world.Network.Deliver();

        world.Founding = 7;
        Assert.Single(world.Commands).Reply.Send(RpcWorld.Ok("first"));
        world.Network.Deliver();

        Assert.Equal("first", call.Now().Reply?.Result.Detail);
        Assert.Equal(7UL, trust.IdentityAt("two", new RpcIdentity("test", NodeId.None)).Founding);
    }

    [Theory]
    [InlineData(1, 1, 1, 1, 1)]
    [InlineData(1, 3, 2, 5, 3)]
    [InlineData(2, 5, 1, 3, 3)]
    [InlineData(1, 4, 2, 3, 3)]
    [InlineData(1, 2, 3, 4, null)]
    [InlineData(3, 4, 1, 2, null)]
    public void Both_sides_use_the_highest_protocol_version_they_share(
        int oldest, int newest, int othersOldest, int othersNewest, int? common) =>
        Assert.Equal(
            common, new ProtocolVersions(oldest, newest).CommonWith(new ProtocolVersions(othersOldest, othersNewest)));

    [Fact]
    public void Both_sides_log_it_if_a_server_is_too_old_for_its_dialler()
    {
        var log = new FakeLogger();
        using var world = new RpcWorld(logging: log);
        var identity = new RpcIdentity("c", new NodeId(2)) { Versions = new(60, 70) };
        using var link = new PeerLink(world.Platform, identity, new NodeId(1), "one", world.Options);
        for (var i = 0; i < 3; i++)
        {
            link.Send(RpcWorld.Vote());
            world.Network.Deliver();
            world.Time.Advance(RpcWorld.Second);
        }

        var reason =
            $"there is no common protocol version: n1 supports {ProtocolVersions.Supported}, the dialler 60 to 70";
        var remedy = $"the server is older than RaftKv {ProtocolVersions.OldestRelease}; upgrade it to that first";
        Assert.Equal([$"Refused dialler: {reason}", $"one refuses the connection: {remedy}"], log.Lines);
        Assert.Empty(world.Messages);
    }

    [Fact]
    public void A_peer_that_also_supports_newer_versions_is_accepted()
    {
        var identity = new RpcIdentity("c", new NodeId(2)) { Versions = new(1, 70) };
        using var link = new PeerLink(_world.Platform, identity, new NodeId(1), "one", _world.Options);
        link.Send(RpcWorld.Vote());
        _world.Network.Deliver();
        Assert.Single(_world.Messages);
    }

    [Fact]
    public void A_refused_connection_does_not_learn_the_name_of_the_cluster()
    {
        var log = new FakeLogger();
        using var world = new RpcWorld(logging: log, cluster: "secret");
        using var channel = world.Channel("guess");
        var call = channel.CallAsync(RpcWorld.Put(1), RpcWorld.Second, default);
        world.Network.Deliver();
        Assert.Equal("n1 does not belong to cluster 'guess'", call.Now().Reason);
        Assert.Contains(
            "Refused dialler: the dialler asks for cluster 'guess', n1 belongs to 'secret'", log.Lines);
    }

    [Fact]
    public void A_peer_with_the_id_of_this_server_is_refused() =>
        Assert.NotNull(new RpcIdentity("c", new NodeId(1)).WhyRefuse(
            new Hello(ProtocolVersions.Supported, "c", new(1), new(1))));

    [Theory]
    [InlineData(300, "a", "has an address of 300 characters; the limit is 255 bytes")]
    [InlineData(5, "\n", "has an address with the character U+000A")]
    public void A_hello_with_an_impossible_address_is_refused(int length, string character, string problem)
    {
        var address = string.Concat(Enumerable.Repeat(character, length));
        var hello = new RpcIdentity("c", new NodeId(2), address).Introduce(default).Write(new FrameWriter());
        Assert.False(Hello.TryRead(hello[Frame.HeaderBytes..], out _, out var error));
        Assert.Equal($"a hello of node 2 {problem}", error);
    }

    [Fact]
    public void The_reconnect_backoff_doubles_up_to_its_limit()
    {
        _world.Server.Dispose();
        using var channel = _world.Channel();
        foreach (var pauseMs in (int[])[20, 40, 80, 160, 320, 500, 500])
        {
            var dials = _world.Network.Dials;
            Assert.Equal(RpcOutcome.NotSent, Call(channel).Now().Outcome);
            _world.Time.Advance(TimeSpan.FromMilliseconds(pauseMs - 1));
            Assert.Equal(RpcOutcome.NotSent, Call(channel).Now().Outcome);
            Assert.Equal(dials + 1, _world.Network.Dials);
            _world.Time.Advance(TimeSpan.FromMilliseconds(1));
        }
    }

    [Fact]
    public void A_successful_handshake_resets_the_reconnect_backoff()
    {
        using var channel = _world.Channel();
        for (var i = 1; i <= 3; i++)
        {
            var call = Call(channel);
            _world.Network.Deliver();
            _world.Connection.Break("cable cut");
            Assert.Equal(RpcOutcome.ConnectionLost, call.Now().Outcome);
            _world.Time.Advance(TimeSpan.FromMilliseconds(20));
        }
        Assert.Equal(3, _world.Network.Dials);
    }

    [Fact]
    public void Calls_fail_unsent_if_the_connection_cannot_be_made()
    {
        var held = _world.Network.Held = new();
        using var channel = _world.Channel();
        var calls = new[] { Call(channel), Call(channel) };
        Assert.All(calls, call => Assert.False(call.IsCompleted));
        held.SetResult(false);
        Assert.All(calls, call => Assert.Equal(RpcOutcome.NotSent, call.Now().Outcome));
        _world.Time.Advance(RpcWorld.Second);
        _world.Network.Held = null;
        _ = Call(channel);
        _world.Network.Deliver();
        Assert.Single(_world.Commands);
    }

    [Fact]
    public void A_connection_attempt_that_hangs_times_out()
    {
        _world.Network.Held = new();
        using var channel = _world.Channel();
        var call = channel.CallAsync(RpcWorld.Put(1), 10 * RpcWorld.Second, default);
        _world.Time.Advance(_world.Options.ConnectTimeout);
        Assert.Equal(RpcOutcome.NotSent, call.Now().Outcome);
        Assert.Contains("TCP and TLS took more than 1000 ms", call.Now().Reason, StringComparison.Ordinal);
    }

    [Fact]
    public void A_client_reconnects_if_the_welcome_is_lost()
    {
        using var channel = _world.Channel();
        var call = channel.CallAsync(RpcWorld.Put(1), 10 * RpcWorld.Second, default);
        _world.Connection.Other.Inbound.Clear();
        _world.Network.Deliver();
        _world.Time.Advance(_world.Options.ConnectTimeout);
        Assert.Equal(RpcOutcome.NotSent, call.Now().Outcome);
        Assert.True(_world.Connection.IsClosed);
        _world.Time.Advance(RpcWorld.Second);
        _ = Call(channel);
        _world.Network.Deliver();
        Assert.Single(_world.Commands);
    }

    [Fact]
    public void Duplicate_greetings_are_harmless()
    {
        using var channel = _world.Channel();
        var call = Call(channel);
        var far = _world.Connection.Other;
        far.Inbound.Add(far.Inbound[0]);
        far.DeliverOne();
        _world.Connection.Inbound.Add(_world.Connection.Inbound[0]);
        _world.Network.Deliver();
        Assert.Single(_world.Commands);
        Assert.False(call.IsCompleted);
    }

    [Fact]
    public void A_connection_without_a_hello_is_closed_only_after_StallTimeout()
    {
        var stranger = _world.Stranger();
        _world.Time.Advance(5 * RpcWorld.Second);
        Assert.False(stranger.Other.IsClosed);
        _world.Time.Advance(_world.Options.StallTimeout);
        Assert.True(stranger.Other.IsClosed);
    }

    [Fact]
    public void A_request_before_the_hello_closes_the_connection()
    {
        var stranger = _world.Stranger();
        stranger.Send(WireOperations.Request(RpcWorld.Put(1)));
        _world.Network.Deliver();
        Assert.True(stranger.Other.IsClosed);
        Assert.Empty(_world.Commands);
    }

    [Fact]
    public void Messages_to_a_peer_wait_for_the_connection()
    {
        using var link = _world.Link();
        Assert.True(link.Send(RpcWorld.Vote()));
        Assert.Empty(_world.Messages);
        _world.Network.Deliver();
        Assert.True(link.Send(RpcWorld.Vote()));
        _world.Network.Deliver();
        Assert.Equal([RpcWorld.Vote(), RpcWorld.Vote()], _world.Messages);
    }

    [Fact]
    public void Messages_to_an_unreachable_peer_are_dropped()
    {
        _world.Server.Dispose();
        using var link = _world.Link();
        link.Send(RpcWorld.Vote());
        Assert.False(link.Send(RpcWorld.Vote()));
        using var again = _world.Listen();
        _world.Time.Advance(RpcWorld.Second);
        Assert.True(link.Send(RpcWorld.Vote()));
        _world.Network.Deliver();
        Assert.Single(_world.Messages);
    }

    [Theory]
    [InlineData(3, 1)]
    [InlineData(2, 4)]
    public void A_peer_message_with_a_wrong_sender_or_receiver_is_refused(int from, int to)
    {
        using var link = _world.Link();
        link.Send(RpcWorld.Vote(from, to));
        _world.Network.Deliver();
        Assert.Empty(_world.Messages);
        Assert.False(link.Send(RpcWorld.Vote(from, to)));
    }

    [Fact]
    public void A_client_cannot_send_messages_between_servers()
    {
        var stranger = _world.Stranger();
        stranger.Send(new RpcIdentity("c", NodeId.None).Introduce(NodeId.None).Write(new FrameWriter()));
        stranger.Send(MessageCodec.Write(new FrameWriter(), RpcWorld.Vote()));
        _world.Network.Deliver();
        Assert.Empty(_world.Messages);
        Assert.True(stranger.Other.IsClosed);
    }

    [Fact]
    public void A_server_refuses_connections_beyond_its_limit()
    {
        using var world = new RpcWorld(new RpcOptions { MaxConnections = 1 });
        var strangers = Enumerable.Range(0, 66).Select(_ => world.Stranger()).ToArray();
        Assert.Equal(65, strangers.Count(stranger => !stranger.Other.IsClosed));
    }

    [Fact]
    public void Clients_cannot_use_up_the_connections_of_servers()
    {
        using var world = new RpcWorld(new RpcOptions { MaxConnections = 2 });
        for (var client = 1; client <= 3; client++)
        {
            _ = Call(world.Channel());
            world.Network.Deliver();
        }

        Assert.Equal(2, world.Commands.Count);
        Assert.Equal([false, false, true], world.Network.Dialled.Select(client => client.Other.IsClosed));

        world.Link().Send(RpcWorld.Vote());
        world.Network.Deliver();
        Assert.Single(world.Messages);
    }

    private static Task<RpcResult> Call(RpcChannel channel) =>
        channel.CallAsync(RpcWorld.Put(1), RpcWorld.Second, default);
}
