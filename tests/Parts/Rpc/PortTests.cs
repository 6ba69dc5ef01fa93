using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Rpc;
using RaftKv.Server;
using RaftKv.Wire;
using Xunit;

namespace RaftKv.Parts.Rpc;

/// <summary>A small port whose service never answers by itself, and what a peer counts of its traffic there.</summary>
public sealed class PortTests
{
    private const string Address = "host:1";

    private static readonly RpcIdentity _self = new("c", new NodeId(1));
    private static readonly RpcIdentity _peer = _self with { Node = new NodeId(2) };
    private static readonly RpcIdentity _client = _self with { Node = NodeId.None };

    private readonly SilentService _service = new();

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public void A_request_that_is_cancelled_before_the_welcome_leaves_the_others(int withdrawn) => Rig.Run(async rig =>
    {
        using var server = Listen(rig);
        using var channel = Connect(rig, _client);
        using var stop = new CancellationTokenSource();
        var calls = Enumerable.Range(0, 3).Select(number => channel.CallAsync(
            default(Route), new byte[number], Rig.Moment * 2, number == withdrawn ? stop.Token : default)).ToList();

        stop.Cancel();
        await rig.SleepAsync(Rig.Moment);

        Assert.Equal(2, _service.Asked.Count);
        _service.Asked.ForEach(reply => reply.Send(new byte[1]));
        calls.RemoveAt(withdrawn);
        Assert.All(await Task.WhenAll(calls), result => Assert.Equal(RpcOutcome.Replied, result.Outcome));
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_full_port_replaces_a_waiting_client_only_if_that_polls(bool polls) => Rig.Run(async rig =>
    {
        using var server = Listen(rig);
        RpcChannel[] channels = [.. new[] { _peer, _client, _client, _client }.Select(self => Connect(rig, self))];
        foreach (var channel in channels[..3])
            await AskAsync(rig, channel);
        Assert.Equal(new ServerConnections(2, 1, 0), server.Accepted.Counts);
        // An answered poll must not make the next request look like one.
        _service.Asked[1].BeginLongPoll();
        _service.Asked[1].Reject("again");
        await AskAsync(rig, channels[1]);
        var gone = polls ? _service.Asked[2].BeginLongPoll() : default;

        await AskAsync(rig, channels[3]);

        Assert.Equal([true, true, !polls, polls], channels.Select(channel => channel.IsOpen));
        Assert.Equal(polls, gone.IsCancellationRequested);
        Assert.Equal(polls, server.Accepted.RecentRefusal is null);
        await rig.UntilAsync(() => server.Accepted.RecentRefusal is null, TimeSpan.FromMinutes(1));
    });

    [Theory]
    [InlineData(1, 0)]
    [InlineData(3, 1)]
    public void A_message_from_a_peer_ends_the_backoff_of_its_link(int heard, int dropped) => Rig.Run(async rig =>
    {
        var options = new RpcOptions { MinBackoff = Rig.Moment * 8, MaxBackoff = TimeSpan.FromMinutes(1) };
        using var links = new PeerLinks(rig.Platform, _peer, options, () => 0, id => id);
        links.LearnAddress(_self.Node, Address);
        for (var failures = 0; failures < 4; failures++)
        {
            await rig.SleepAsync(options.MaxBackoff);
            links.Send(GroupId.First, RpcWorld.Vote(), Configuration.Empty);
        }

        await rig.SleepAsync(options.MinBackoff + Rig.Moment);
        using var server = Listen(rig);
        var traffic = links.Traffic.Single();
        var lostBytes = traffic.SentBytes;

        links.Heard(new NodeId(heard));
        links.Send(GroupId.First, RpcWorld.Vote(), Configuration.Empty);
        await rig.SleepAsync(Rig.Moment);

        Assert.Equal(dropped, traffic.SendFailures);
        Assert.Equal(_service.MessageBytes, traffic.SentBytes - lostBytes);
    });

    [Fact]
    public void A_client_that_reads_no_reply_loses_its_connection() => Rig.Run(async rig =>
    {
        using var server = Listen(rig);
        using var channel = Connect(rig, _client);
        var stall = new RpcOptions().StallTimeout;
        await AskAsync(rig, channel);

        rig.World.Network.Link(rig.Host.Index, rig.Host.Index).Hold();
        _service.Asked[0].Send(new byte[1]);

        await rig.SleepAsync(stall - Rig.Moment);
        Assert.Equal(1, server.Accepted.Counts.Clients);
        await rig.UntilAsync(() => server.Accepted.Counts.Clients == 0, stall * 2);
    });

    private static RpcChannel Connect(Rig rig, RpcIdentity self) => new(rig.Platform, self, Address, default, new());

    private static Task AskAsync(Rig rig, RpcChannel channel)
    {
        _ = channel.CallAsync(new StatusRequest(), TimeSpan.FromHours(1), default);
        return rig.SleepAsync(Rig.Moment);
    }

    private RpcServer Listen(Rig rig)
    {
        var server = new RpcServer(rig.Platform, _self, Address, new() { MaxConnections = 2 });
        foreach (var service in new[] { default, ServiceId.Consensus, ServiceId.Administration })
            server.Register(new Route(service, GroupId.First), _service);
        return server;
    }

    private sealed class SilentService : IRpcService
    {
        public List<RpcReply> Asked { get; } = [];

        public long MessageBytes { get; private set; }

        public void OnRequest(in Frame request, RpcReply reply) => Asked.Add(reply);

        public string? OnMessage(in Frame message, Hello sender)
        {
            MessageBytes += Frame.HeaderBytes + message.Body.Length;
            return null;
        }
    }
}
