using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Wire;

namespace RaftKv.Sim.Parts;

/// <summary>Checks what a Clerk remembers between its calls: the members, the leader and its speed.</summary>
internal sealed class RoutingDrill(Rig rig)
{
    private const int TimeoutMs = 100;
    private const int ShortestPauseMs = (TimeoutMs / 10) + 1;

    private readonly KnownServers _servers = new(["a", "b", "c"]);
    private readonly List<(TimeSpan At, string Server)> _questions = [];

    public async Task RunAsync()
    {
        using var channels = new ChannelPool(_servers, address => new ScriptedChannel(address, AskAsync));
        var leader = new LeaderCache(_servers);
        using var probe = new LeaderProbe(rig.Platform, Rig.Ms(TimeoutMs), _servers, channels, leader);
        await ProbeAsync(probe, leader);
        probe.Begin();
        probe.Dispose();
        rig.Equal("the timers of a disposed Clerk", rig.Host.Time.ArmedTimers, 0);
        var chosen = channels.ToChosen("chosen");
        channels.To("other");
        rig.Equal("the connection to a server that the caller has chosen", channels.Find("chosen"), chosen);
        Learn();
        Trust();
    }

    /// <summary>Other servers must belong to the cluster that an endpoint has named last.</summary>
    private void Trust()
    {
        var trust = new EndpointTrust(["endpoint"]);
        var self = new RpcIdentity(SimCluster.ClusterId, NodeId.None);
        var trusted = default(Welcome);
        for (var welcomes = 0; welcomes < 6; welcomes++)
        {
            var server = rig.Any("endpoint", "other");
            var welcome = new Welcome(1, Founding: (ulong)rig.Below(3), Life: (ulong)rig.Below(3));
            trust.Learn(server, welcome);
            if (server == "endpoint" && welcome.Founding != 0)
                trusted = welcome;
            var demanded = trust.IdentityAt("other", self);
            rig.Equal("the cluster that a Clerk demands", demanded.Founding, trusted.Founding);
            rig.Equal("the life that a Clerk demands", demanded.Life?.Invoke(), trusted.Life);
            rig.Equal("what a Clerk demands of an endpoint", trust.IdentityAt("endpoint", self), self);
        }
    }

    /// <summary>A leader gets twice the time of its last answer before the others are asked, in turn.</summary>
    private async Task ProbeAsync(LeaderProbe probe, LeaderCache leader)
    {
        var term = Term.Zero;
        var patienceMs = ShortestPauseMs;
        probe.Begin();
        for (var calls = 0; calls < 10; calls++)
        {
            var began = rig.Now;
            var takesMs = rig.Any(2, 20, 70, 150);
            _questions.Clear();
            await rig.SleepAsync(Rig.Ms(takesMs));
            var first = _questions.Take(1).Select(question => question.At - began);
            rig.Same("the time of the first question", first, takesMs > patienceMs ? [Rig.Ms(patienceMs)] : []);
            var asked = _questions.Select(question => question.Server).Except([leader.Current]);
            rig.Equal("the number of other servers that are asked", asked.Count(), Math.Min(2, _questions.Count));

            var former = leader.Current;
            var (news, named) = (rig.Any(term, term.Next), rig.Any("a", "b"));
            probe.Follow(news, named);
            rig.Equal("the leader", leader.Current, news > term ? named : former);
            term = news;
            patienceMs = Math.Clamp(leader.Current == former ? 2 * takesMs : 0, ShortestPauseMs, TimeoutMs);
            probe.Begin();
            probe.End(isAnswered: true);
        }
    }

    private Task<RpcResult> AskAsync(ScriptedCall call)
    {
        _questions.Add((rig.Now, call.Channel.Address));
        return Task.FromResult(RpcResult.Failed(RpcOutcome.NotSent, "no status"));
    }

    /// <summary>Only a newer list from a server with a leader removes members. The endpoints always stay.</summary>
    private void Learn()
    {
        var version = -1L;
        var learned = new List<string>();
        _servers.Replace(["a"]);
        for (var lists = 0; lists < 10; lists++)
        {
            var members = new KvMembers(Math.Max(0, version + rig.Below(2)), [rig.Any("a", ""), $"{rig.Below(5)}"]);
            var hasLeader = rig.OneIn(2);
            if (hasLeader && members.Version > version)
            {
                version = members.Version;
                learned.Clear();
            }

            learned.AddRange(members.Addresses.Except([""]));
            _servers.Learn(members, hasLeader);
            _servers.Learn(new KvMembers(version + 1, []), hasLeader);
            rig.Same("the known servers", _servers.Addresses, learned.Union(["a"]));
        }
    }
}
