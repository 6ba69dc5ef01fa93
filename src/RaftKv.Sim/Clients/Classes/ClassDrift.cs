using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Faults;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>
/// Lets servers of a class differ, and plays the operator who trusts one of them. Some servers get other hashes for
/// their fields. The states stay equal, so all other checks still apply.
/// </summary>
internal sealed class ClassDrift : RepeatingFaults, IClassDrift
{
    public const string Property = "a server that differs does not answer";

    // In election time-outs.
    private const int TimeBetweenVisits = 6;
    private const int Patience = 20;

    /// <summary>What a query returns on a server that knows that it differs. No client may get it.</summary>
    private static readonly KvResult _forbidden = new(KvStatus.Ok, "this server differs"u8.ToArray());

    private readonly SimCluster _cluster;
    private readonly TimeSpan _timeout;
    private readonly SimNode _host;
    private readonly Dictionary<KvServer, Watched> _servers = [];
    private int _openVisits;
    private int _lastSalt = 1;
    private bool _needsTrust;

    public ClassDrift(SimWorld world, SimCluster cluster, TimeSpan electionTimeout)
        : base(world, electionTimeout * TimeBetweenVisits, Lanes.Cluster.Drift)
    {
        _cluster = cluster;
        _timeout = electionTimeout;
        _host = world.AddNode("class operator", _ => { });
        cluster.ServerStarted += (_, server, _, _) => Watch(server);
    }

    /// <summary>Whether a server has had other hashes, so that an alarm may be right.</summary>
    public bool HasDrifted { get; private set; }

    public bool IsDone => _openVisits == 0;

    /// <summary>The server on whose loop the caller runs.</summary>
    private KvServer? Current =>
        _cluster.Machines.FirstOrDefault(each => each.Host.Platform?.Loop.IsCurrent == true)?.Server;

    private KvServer[] Members => [.. _cluster.ServersOf(_cluster.Current.Groups[0]).Where(
        server => _cluster.Current.Groups[0].Members?.Find(server.Replica.Raft.Id) is not null)];

    public static void RequireSound(SimWorld world, in KvResult result)
    {
        if (ClassHistory.AreEqual(result, _forbidden))
            world.Fail(Property, "a client gets the answer to a query from it");
    }

    public override void Start()
    {
        _host.Start();
        base.Start();
    }

    /// <summary>Ends the drift. The logs may still have its hashes, so the operator trusts once more.</summary>
    public void Repair()
    {
        Stop();
        _openVisits++;
        _host.Post(async () =>
        {
            while (_openVisits > 1 || _needsTrust || Array.Exists(Members, Differs))
            {
                if (Array.Find(Members, Leads) is { } leader)
                    _needsTrust &= !await TryTrustAsync(leader.Replica.Raft.Id);
                await Task.Delay(_timeout * 2, _host.Platform!.Time);
            }

            _openVisits--;
        });
    }

    public StateSurvey Disturb(StateSurvey survey)
    {
        if (IsStopped || Current is not { } server || _servers.GetValueOrDefault(server) is not { Salt: > 0 } watched)
            return survey;
        HasDrifted = _needsTrust = true;
        return survey with { Fields = [.. survey.Fields.Select(one => one with { Hash = one.Hash + watched.Salt })] };
    }

    public CallOutcome Disturb(CallOutcome query) =>
        Current is { } server && Differs(server) ? query with { Result = _forbidden } : query;

    protected override void Strike()
    {
        var members = Members;
        if (_openVisits > 0 || _cluster.DoClientsPause || members.Length == 0)
            return;
        var drawn = members[Choose.Choose("server", members.Length)];
        if (!Array.Exists(members, Differs))
        {
            var victim = Choose.Choose("the leader drifts", 3) > 0 ? Array.Find(members, Leads) ?? drawn : drawn;
            _servers.GetValueOrDefault(victim)?.Salt = (ulong)++_lastSalt;
            return;
        }

        // The operator does not always come at once.
        if (Choose.Choose("trusts", 2) == 0)
            return;
        var trusted = drawn.Replica.Raft.Id;
        foreach (var server in members)
            _servers.GetValueOrDefault(server)?.Salt = 0;
        _openVisits++;
        _host.Post(async () =>
        {
            await TryTrustAsync(trusted);
            _openVisits--;
        });
    }

    private static bool Differs(KvServer server) => server.StateMachine.State.Class.Comparison.Difference is not null;

    private static bool Leads(KvServer server) => server.Replica.Raft.Role == Role.Leader;

    private void Watch(KvServer server)
    {
        // Some starts share one changed build, and some differ as soon as they lead.
        var kind = Choose.Choose("changed build", 8);
        var watched = _servers[server] = new Watched { Salt = kind == 7 ? 1UL : 0 };
        if (kind is > 0 and < 6)
            server.Replica.Notices.Changed += DriftOnceIfLeader;
        server.Class!.Agreement.Differed += () =>
        {
            watched.Since = (Comparison().Difference, Answers());
            _cluster.Situations.Reach(Situation.ClassDiffers);
        };
        server.StateMachine.Applied += (_, _, _) =>
        {
            if (watched.Since is ({ } difference, var answers) && ReferenceEquals(difference, Comparison().Difference)
                && Answers() > answers)
                World.Fail(Property, $"{server.Replica.Raft.Id} has returned the result of a command");
        };

        void DriftOnceIfLeader()
        {
            if (!Leads(server) || Array.Exists(Members, Differs))
                return;
            watched.Salt = (ulong)++_lastSalt;
            server.Replica.Notices.Changed -= DriftOnceIfLeader;
        }

        ClassComparison Comparison() => server.StateMachine.State.Class.Comparison;

        long Answers() => server.Operations.Of(KvOperation.Call, KvStatus.Ok);
    }

    private async Task<bool> TryTrustAsync(NodeId server)
    {
        var options = new ClerkOptions
        {
            Endpoints = _cluster.Addresses,
            ClusterId = SimCluster.ClusterId,
            AttemptTimeout = _timeout,
            OperationTimeout = _timeout * Patience,
        };
        await using var clerk = new Clerk(_host.Platform!, options);
        try
        {
            await clerk.ExecuteAsync(TrustRequest.For(server));
            _cluster.Situations.Reach(Situation.ClassTrusted);
            return true;
        }
        catch (ClerkException)
        {
            return false;
        }
    }

    private sealed class Watched
    {
        /// <summary>Is added to the hashes of its fields.</summary>
        public ulong Salt { get; set; }

        /// <summary>Its last difference, and the results that it had returned until then.</summary>
        public (ClassDifference? Difference, long Answers) Since { get; set; }
    }
}
