using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Server;
using RaftKv.Wire;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Plays a service behind a small port, which answers late, never or too much. The port must count its callers, spare
/// those that it works for, and keep one call's trouble from the others. A peer must count what it sends there.
/// </summary>
internal sealed class PortDrill(Rig rig) : IRpcService
{
    private static readonly RpcIdentity _self = new(SimCluster.ClusterId, new NodeId(1));
    private static readonly RpcIdentity _client = _self with { Node = NodeId.None };
    private static readonly RpcOptions _options = new()
    {
        MaxConnections = 2,
        MaxRequestsInFlight = 2,
        MaxBodyBytes = 1024,
    };

    private readonly List<RpcReply> _asked = [];
    private readonly string _address = $"{rig.Host.Name}:1";
    private long _messageBytes;

    public async Task RunAsync()
    {
        using (var server = Listen())
        {
            await WithdrawAsync();
            await AnswerLateAsync();
            await AnswerAsync();
            await FillAsync(server.Accepted);
            await RefuseAsync();
        }

        await SendAsync();
        WatchStalls();
    }

    public void OnRequest(in Frame request, RpcReply reply) => _asked.Add(reply);

    public string? OnMessage(in Frame message, Hello sender)
    {
        _messageBytes += Frame.HeaderBytes + message.Body.Length;
        return null;
    }

    private RpcServer Listen()
    {
        var server = new RpcServer(rig.Platform, _self with { Life = () => 1 }, _address, _options)
        {
            Founding = () => 1,
        };
        foreach (var service in new[] { default, ServiceId.Consensus, ServiceId.Administration })
            server.Register(new Route(service, GroupId.First), this);
        return server;
    }

    private RpcChannel Connect(RpcIdentity? self = null, NodeId expected = default) =>
        new(rig.Platform, self ?? _client, _address, expected, new RpcOptions());

    /// <summary>Returns the call when its request has arrived.</summary>
    private async Task<Task<RpcResult>> BeginAsync(RpcChannel channel)
    {
        var call = channel.CallAsync(new StatusRequest(), TimeSpan.FromHours(1), default);
        await rig.SleepAsync(Rig.Moment);
        return call;
    }

    /// <summary>A caller cancels one request before the welcome. The channel must still send the others.</summary>
    private async Task WithdrawAsync()
    {
        using var channel = Connect();
        using var stop = new CancellationTokenSource();
        var withdrawn = rig.Below(3);
        var calls = Enumerable.Range(0, 3).Select(number => channel.CallAsync(
            default(Route), new byte[number], Rig.Moment * 2, number == withdrawn ? stop.Token : default)).ToList();
        stop.Cancel();
        await rig.SleepAsync(Rig.Moment);
        _asked.ForEach(reply => reply.Send(new byte[1]));
        _asked.Clear();
        calls.RemoveAt(withdrawn);
        foreach (var call in calls)
            rig.Equal("the outcome of a request beside a withdrawn one", (await call).Outcome, RpcOutcome.Replied);
    }

    /// <summary>A response after its time-out must not end the connection.</summary>
    private async Task AnswerLateAsync()
    {
        using var channel = Connect();
        await channel.CallAsync(default(Route), new byte[1], Rig.Moment, default);
        _asked.Single().Send(new byte[1]);
        _asked.Clear();
        await rig.SleepAsync(Rig.Moment);
        rig.Require(channel.IsOpen, "a late response ends its connection");
    }

    private async Task AnswerAsync()
    {
        using var channel = Connect();
        await channel.CallAsync(default(Route), new byte[1], Rig.Moment, default);
        var second = await BeginAsync(channel);
        var third = await BeginAsync(channel);
        rig.Equal("the number of requests in flight", _asked.Count, _options.MaxRequestsInFlight);
        rig.Equal("the outcome of one more", (await third).Outcome, RpcOutcome.Rejected);

        _asked[0].Send(new byte[_options.MaxBodyBytes]);
        _asked[1].IsRead = rig.OneIn(2);
        _asked[1].Send(new KvReply(new KvResult(KvStatus.Ok, new byte[_options.MaxBodyBytes])));
        var status = _asked[1].IsRead ? KvStatus.Rejected : KvStatus.Unknown;
        rig.Equal("the status of too large a result", (await second).Reply?.Status, status);

        using var client = new ServiceClient(rig.Platform, SimCluster.ClusterId, _address);
        await rig.RefusesAsync<ClerkUnavailableException>(
            "does not run", () => client.CallAsync(default, new GroupId(1), default, Rig.Moment));
    }

    private async Task FillAsync(AcceptedConnections accepted)
    {
        await rig.SleepAsync(Rig.Moment);
        using var peer = Connect(_self with { Node = new NodeId(2) });
        using var first = Connect();
        using var second = Connect();
        using var third = Connect();
        foreach (var channel in new[] { peer, first, second })
            _ = await BeginAsync(channel);
        rig.Equal("the counted connections", accepted.Counts, new ServerConnections(2, 1, 0));

        // An answered poll must not make the next request look like one.
        _asked[^2].BeginLongPoll();
        _asked[^2].Reject("again");
        var waiting = _asked[^1];
        _ = await BeginAsync(first);
        var polls = rig.OneIn(2);
        var gone = polls ? waiting.BeginLongPoll() : default;
        _ = await BeginAsync(third);
        rig.Same(
            "the open connections",
            [peer.IsOpen, first.IsOpen, second.IsOpen, third.IsOpen],
            [true, true, !polls, polls]);
        rig.Same("the end of a poll", [gone.IsCancellationRequested, waiting.IsUnwanted], [polls, polls]);
        rig.Equal("whether the port is healthy", accepted.RecentRefusal is null, polls);
        await rig.SleepAsync(TimeSpan.FromSeconds(10));
        rig.Equal("an old refusal", accepted.RecentRefusal, null);
        await rig.SleepAsync(_options.IdleTimeout + (_options.StallTimeout * 2));
        rig.Require(first.IsOpen, "a client that waits for its answer counts as idle");
    }

    private async Task RefuseAsync()
    {
        (RpcIdentity Self, int Expected, string Cause)[] strangers =
        [
            (_client with { Versions = new(98, 99) }, 0, "no common"),
            (_client with { ClusterId = "x" }, 0, "cluster 'x'"),
            (_client with { Founding = 2 }, 0, "another cluster"), (_client with { Life = () => 2 }, 0, "another life"),
            (_client with { IsSharded = true }, 0, "has shards"), (_client, 2, "not n2"), (_self, 1, "own id"),
        ];
        foreach (var (self, expected, cause) in strangers)
        {
            using var channel = Connect(self, new NodeId(expected));
            var result = await channel.CallAsync(new StatusRequest(), Rig.Moment, default);
            rig.Says("the refusal of a stranger", result.Reason, cause);
        }
    }

    /// <summary>A message from a peer shows that it runs again, so its link need not wait any longer.</summary>
    private async Task SendAsync()
    {
        var self = _self with { Node = new NodeId(2) };
        var options = new RpcOptions { MinBackoff = Rig.Moment * 8, MaxBackoff = TimeSpan.FromMinutes(1) };
        using var links = new PeerLinks(rig.Platform, self, options, () => 0, id => id);
        var vote = new Message(self.Node, _self.Node, new Term(1), 1, new VoteReply(true));
        links.LearnAddress(_self.Node, _address);
        for (var failures = 0; failures < 4; failures++)
        {
            await rig.SleepAsync(options.MaxBackoff);
            links.Send(GroupId.First, vote, Configuration.Empty);
        }

        var isLate = rig.OneIn(2);
        await rig.SleepAsync(Rig.Moment + (isLate ? options.MinBackoff : default));
        using var server = Listen();
        var traffic = links.Traffic.Single();
        var lostBytes = traffic.SentBytes;
        var heard = new NodeId(rig.Any(1, 1, 3));
        links.Heard(heard);
        links.Send(GroupId.First, vote, Configuration.Empty);
        await rig.SleepAsync(Rig.Moment);
        rig.Equal("the dropped messages", traffic.SendFailures, isLate && heard == _self.Node ? 0L : 1L);
        rig.Equal("the counted bytes", traffic.SentBytes - lostBytes, _messageBytes);
        links.CountReceived(_self.Introduce(self.Node), 9);
        rig.Equal("the received bytes", traffic.ReceivedBytes, 9L);
    }

    /// <summary>A peer is slow, and not stalled, while it moves 64 KiB in each time-out.</summary>
    private void WatchStalls()
    {
        const int Enough = 64 * 1024;
        var watch = default(StallWatch);
        var reader = new FrameReader(int.MaxValue);
        var frame = new byte[4 * Enough];
        Frame.Seal(frame, FrameKind.Request, default, 1);
        var isReply = rig.OneIn(2);
        var moved = 0;
        for (var checks = 0; checks < 3; checks++)
        {
            var step = Enough - rig.Below(2);
            ReadOnlySpan<byte> received = isReply ? [] : frame.AsSpan(moved, step);
            reader.TryRead(ref received, out _);
            moved += step;
            var stall = watch.Check(reader, frame.Length, isReply ? frame.Length - moved : 0);
            rig.Equal($"whether {step} bytes are a stall", stall is not null, checks > 0 && step < Enough);
        }
    }
}
