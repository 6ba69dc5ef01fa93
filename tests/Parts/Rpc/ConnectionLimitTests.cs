using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Rpc;
using RaftKv.Wire;
using Xunit;

namespace RaftKv.Parts.Rpc;

/// <summary>The limits on accepted connections, step by step. See HostileClientTests for real sockets.</summary>
public sealed class ConnectionLimitTests : IDisposable
{
    private readonly RpcWorld _world = new(new RpcOptions
    {
        StallTimeout = RpcWorld.Second,
        IdleTimeout = 5 * RpcWorld.Second,
        MaxConnections = 2,
    });

    public void Dispose() => _world.Dispose();

    [Fact]
    public void An_idle_client_is_closed_and_its_next_call_connects_again()
    {
        using var channel = _world.Channel();
        Assert.Equal(RpcOutcome.Replied, Call(channel).Outcome);
        _world.Time.Advance(8 * RpcWorld.Second);
        _world.Network.Deliver();
        Assert.False(channel.IsOpen);
        _world.Time.Advance(RpcWorld.Second);
        Assert.Equal(RpcOutcome.Replied, Call(channel).Outcome);
        Assert.Equal(2, _world.Network.Dials);
    }

    [Fact]
    public void A_client_that_calls_or_waits_is_not_idle()
    {
        using var channel = _world.Channel();
        for (var i = 0; i < 5; i++)
        {
            Assert.Equal(RpcOutcome.Replied, Call(channel).Outcome);
            _world.Time.Advance(4 * RpcWorld.Second);
        }

        var patient = channel.CallAsync(RpcWorld.Put(1), 60 * RpcWorld.Second, default);
        _world.Network.Deliver();
        _world.Time.Advance(30 * RpcWorld.Second);
        Answer();
        Assert.Equal(RpcOutcome.Replied, patient.Now().Outcome);
        Assert.Equal(1, _world.Network.Dials);
    }

    [Fact]
    public void A_new_client_replaces_the_one_that_was_idle_longest()
    {
        RpcChannel[] channels = [_world.Channel(), _world.Channel(), _world.Channel()];
        Assert.Equal(RpcOutcome.Replied, Call(channels[0]).Outcome);
        Assert.Equal(RpcOutcome.Replied, Call(channels[1]).Outcome);
        Assert.Equal(RpcOutcome.Replied, Call(channels[0]).Outcome);
        Assert.Equal(RpcOutcome.Replied, Call(channels[2]).Outcome);
        Assert.Equal([false, true, false], _world.Network.Dialled.Select(client => client.Other.IsClosed));
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(2, true)]
    public void Near_clients_replace_a_far_one_only_when_its_first_request_is_overdue(int seconds, bool isReplaced)
    {
        var far = Greeted();
        _world.Time.Advance(seconds * RpcWorld.Second);

        for (var near = 0; near < 3; near++)
            Assert.Equal(RpcOutcome.Replied, Call(_world.Channel()).Outcome);

        Assert.Equal(isReplaced, far.Other.IsClosed);
    }

    [Fact]
    public void A_flood_of_greetings_does_not_replace_a_client_that_works()
    {
        using var world = new RpcWorld(new RpcOptions { MaxConnections = 4 });
        using var working = world.Channel();

        for (var greetings = 0; greetings < 10; greetings++)
        {
            _ = working.CallAsync(RpcWorld.Put(1), RpcWorld.Second, default);
            world.Network.Deliver();
            world.Commands[^1].Reply.Send(RpcWorld.Ok("done"));
            world.Stranger().Send(Hello(0));
            world.Network.Deliver();

            Assert.True(working.IsOpen);
        }
    }

    [Fact]
    public void Long_polls_do_not_keep_new_clients_out()
    {
        var (writer, watcher) = (_world.Channel(), _world.Channel());
        // The writer's long poll has ended, so its next request protects the connection.
        Begin(writer).BeginLongPoll();
        Answer();
        Begin(writer);
        var disconnected = Begin(watcher).BeginLongPoll();

        Greeted();

        Assert.Equal([false, true, false], _world.Network.Dialled.Select(client => client.Other.IsClosed));
        Assert.True(disconnected.IsCancellationRequested);

        RpcReply Begin(RpcChannel channel)
        {
            _ = channel.CallAsync(RpcWorld.Put(1), RpcWorld.Second, default);
            _world.Network.Deliver();
            return _world.Commands[^1].Reply;
        }
    }

    [Fact]
    public void Connections_without_a_greeting_do_not_raise_the_limit_on_clients()
    {
        var silent = _world.Stranger();
        MemoryConnection[] clients = [Greeted(), Greeted(), Greeted()];
        Assert.Equal([true, false, false], clients.Select(client => client.Other.IsClosed));
        Assert.False(silent.Other.IsClosed);
    }

    [Fact]
    public void Connections_of_members_survive_a_flood_of_invented_servers()
    {
        // Members rarely send on some of their connections: a follower sends to other followers only in elections.
        var members = new[] { Greeted(2), Greeted(3) };
        var invented = Enumerable.Range(1000, 62).Select(Greeted).ToList();
        for (var id = 2000; id < 2300; id++)
        {
            foreach (var stranger in invented.Where(stranger => !stranger.Other.IsClosed))
            {
                stranger.Send(Hello(1000));
                stranger.Send(Frame(0));
            }

            _world.Network.Deliver();
            invented.Add(Greeted(id));
        }

        Assert.All(members, member => Assert.False(member.Other.IsClosed));
        Assert.False(Greeted(4).Other.IsClosed);
        Assert.Equal(64, _world.Server.Accepted.Counts.Servers);
    }

    [Fact]
    public void A_member_gets_a_connection_although_invented_servers_and_busy_clients_have_all_slots()
    {
        RpcChannel[] clients = [_world.Channel(), _world.Channel()];
        foreach (var client in clients)
            _ = client.CallAsync(RpcWorld.Put(1), RpcWorld.Second, default);
        _world.Network.Deliver();
        for (var id = 1000; id < 1064; id++)
            Greeted(id);

        var member = Greeted(2);

        Assert.False(member.Other.IsClosed);
        Assert.All(clients, client => Assert.True(client.IsOpen));
        Assert.Equal(66, _world.Server.Accepted.Count);
    }

    [Fact]
    public void A_client_that_only_repeats_its_greeting_is_idle()
    {
        var (greeting, calling) = (Greeted(), Greeted());
        _world.Time.Advance(_world.Options.ConnectTimeout);
        calling.Send(Frame(0));
        greeting.Send(Hello(0));
        greeting.Send(Hello(0).AsSpan()[..^1]);
        _world.Network.Deliver();
        Greeted();
        Assert.Equal((true, false), (greeting.Other.IsClosed, calling.Other.IsClosed));
    }

    [Fact]
    public void A_slow_message_is_accepted_while_it_makes_progress()
    {
        var stranger = Greeted();
        var frame = Frame(1024 * 1024);
        foreach (var piece in frame.Chunk(100_000))
        {
            stranger.Send(piece);
            _world.Network.Deliver();
            _world.Time.Advance(RpcWorld.Second);
            Assert.False(stranger.Other.IsClosed);
        }
    }

    [Fact]
    public void A_message_that_arrives_too_slowly_closes_the_connection()
    {
        var stranger = Greeted();
        foreach (var piece in Frame(1024 * 1024).Chunk(1000).Take(3))
        {
            stranger.Send(piece);
            _world.Network.Deliver();
            _world.Time.Advance(RpcWorld.Second);
        }

        Assert.True(stranger.Other.IsClosed);
    }

    [Fact]
    public void Clients_cannot_use_the_memory_that_is_reserved_for_servers()
    {
        const int mebibyte = 1024 * 1024;
        using var world = new RpcWorld(new RpcOptions { MaxBodyBytes = mebibyte, MaxBufferedBytes = 8 * mebibyte });
        var unfinished = Frame(1024 * 1024)[..^1];
        for (var i = 0; i < 20; i++)
        {
            var stranger = world.Stranger();
            stranger.Send(new RpcIdentity("c", NodeId.None).Introduce(default).Write(new FrameWriter()));
            stranger.Send(unfinished);
            world.Network.Deliver();
            stranger.Inbound.Clear();
        }

        Assert.Equal(5, world.Network.Dialled.Count(client => !client.Other.IsClosed));
        var peer = world.Stranger();
        peer.Send(new RpcIdentity("c", new NodeId(2)).Introduce(default).Write(new FrameWriter()));
        peer.Send(unfinished);
        world.Network.Deliver();
        peer.Inbound.Clear();
        Assert.False(peer.Other.IsClosed);
        Assert.Equal(new ServerConnections(5, 1, 6L * unfinished.Length), world.Server.Accepted.Counts);
    }

    /// <summary>Returns a connection that the server has accepted, by default as a client.</summary>
    private MemoryConnection Greeted(int node = 0)
    {
        var stranger = _world.Stranger();
        stranger.Send(Hello(node));
        _world.Network.Deliver();
        stranger.Inbound.Clear();
        return stranger;
    }

    private static byte[] Hello(int node) =>
        new RpcIdentity("c", new NodeId(node)).Introduce(default).Write(new FrameWriter()).ToArray();

    private static byte[] Frame(int bodyBytes)
    {
        var frames = new FrameWriter();
        frames.Begin(bodyBytes);
        return frames.Seal(FrameKind.Request, 1).ToArray();
    }

    private RpcResult Call(RpcChannel channel)
    {
        var call = channel.CallAsync(RpcWorld.Put(1), RpcWorld.Second, default);
        _world.Network.Deliver();
        Answer();
        return call.Now();
    }

    private void Answer()
    {
        _world.Commands[^1].Reply.Send(RpcWorld.Ok("done"));
        _world.Network.Deliver();
    }
}
