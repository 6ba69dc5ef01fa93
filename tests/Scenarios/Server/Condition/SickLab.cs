using RaftKv.Consensus;
using RaftKv.Etcd;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.World;

namespace RaftKv.Scenarios.Server.Condition;

/// <summary>Three members on hosts of their own, and faults for them. The usual election timeout is a second.</summary>
internal sealed class SickLab
{
    private readonly Rig _rig;

    private SickLab(Rig rig, int timeoutMs)
    {
        _rig = rig;
        Cluster = new LabCluster(rig, 3)
        {
            HasOwnHosts = true,
            Etcd = new EtcdLimits(),
            Configure = options => LabCluster.WithTimeout(options, Rig.Ms(timeoutMs)),
        };
    }

    public LabCluster Cluster { get; }

    public KvServer Leader => Cluster.Leader;

    /// <summary>The follower with the lower id. Between equals, a leader hands over to that one.</summary>
    public KvServer Sick { get; private set; } = null!;

    /// <summary>The other follower.</summary>
    public KvServer Healthy { get; private set; } = null!;

    public SimWorld World => _rig.World;

    public static void Run(Func<SickLab, Task> test) => Run(timeoutMs: 1000, test);

    public static void Run(int timeoutMs, Func<SickLab, Task> test) => Rig.Run(async rig =>
    {
        var lab = new SickLab(rig, timeoutMs);
        await lab.Cluster.StartAsync();
        var followers = lab.Cluster.Servers.FindAll(server => server != lab.Leader);
        lab.Sick = followers[0];
        lab.Healthy = followers[1];
        await test(lab);
    });

    public static NodeId IdOf(KvServer server) => server.Replica.Raft.Id;

    public static ConditionReport ConditionOf(KvServer server) => server.Replica.Condition.Report;

    public Task SleepAsync(double seconds) => _rig.SleepAsync(TimeSpan.FromSeconds(seconds));

    public Task UntilAsync(Func<bool> holds, double seconds) => _rig.UntilAsync(holds, TimeSpan.FromSeconds(seconds));

    public Task<long> PutAsync(string key) => LabCluster.OnAsync(Leader, () => Cluster.EtcdOf(Leader).PutAsync(key));

    /// <summary>Begins a call of the etcd API.</summary>
    public Task<LabCall> OpenAsync(KvServer member, Google.Protobuf.IMessage request, bool requiresLeader = false) =>
        LabCluster.OnAsync(
            member, () => Task.FromResult(new LabCall(Cluster.EtcdOf(member), request, login: null, requiresLeader)));

    /// <summary>Makes a call of the etcd API, and returns the text of its failure.</summary>
    public async Task<string?> ErrorOfAsync(KvServer member, Google.Protobuf.IMessage request) =>
        (await (await OpenAsync(member, request)).End)?.Message;

    public Task<ProposalOutcome<Configuration>> ChangeAsync(MemberChangeKind kind, KvServer member, bool force = false)
    {
        var leader = Leader;
        return LabCluster.OnAsync(leader, () => leader.Replica.ChangeMembershipAsync([new(kind, IdOf(member))], force));
    }

    /// <summary>Lets a member apply nothing for some time.</summary>
    public void Hold(KvServer member, double seconds = 1000)
    {
        var length = TimeSpan.FromSeconds(seconds);
        var end = _rig.Now + length;
        member.Replica.HoldEntries(() => _rig.Now >= end);
        World.After(length, ((IReplicaLoop)member.Replica).ScheduleTurn);
    }

    /// <summary>Lets each command take some time on a member.</summary>
    public void SlowDown(KvServer member, TimeSpan perEntry)
    {
        (LogIndex Index, TimeSpan End) running = default;
        member.Replica.Applier.MayApply = entry =>
        {
            if (entry.Index != running.Index)
            {
                running = (entry.Index, _rig.Now + perEntry);
                World.After(perEntry, ((IReplicaLoop)member.Replica).ScheduleTurn);
            }

            return _rig.Now >= running.End;
        };
    }

    public void HangDisk(KvServer member) =>
        Cluster.HostOf(member).DiskFaults.HangsUntilTicks = (_rig.Now + TimeSpan.FromHours(1)).Ticks;

    /// <summary>Gives each link from and to some members 100 kB a second, which its connections share.</summary>
    public void NarrowLinksOf(params IEnumerable<KvServer> members)
    {
        var links =
            from one in members
            from other in Cluster.Servers
            where one != other
            from ends in new[] { (From: one, To: other), (From: other, To: one) }
            select World.Network.Link(Cluster.HostOf(ends.From).Index, Cluster.HostOf(ends.To).Index);
        foreach (var link in links)
            link.Wire = new SharedWire(World.Scheduler) { BytesPerSecond = 100_000 };
    }

    /// <summary>Holds back all messages between the members for some time.</summary>
    public async Task SilenceAsync(double seconds)
    {
        var links = Cluster.Servers.Select(Cluster.HostOf).SelectMany(
            from => Cluster.Servers.Select(Cluster.HostOf).Where(to => to != from),
            (from, to) => World.Network.Link(from.Index, to.Index)).ToList();
        links.ForEach(link => link.Hold());
        await SleepAsync(seconds);
        links.ForEach(link => link.Release());
    }

    /// <summary>Drops all that a member sends to the others.</summary>
    public void Mute(KvServer member) => World.Partition(
        [Cluster.HostOf(member)], Cluster.Servers.Where(each => each != member).Select(Cluster.HostOf), isOneWay: true);

    /// <summary>Lets <see cref="Sick"/> apply nothing, and waits until it sends all clients away.</summary>
    public async Task FallBehindAsync(double seconds = 1000)
    {
        Hold(Sick, seconds);
        await PutAsync("missed");
        await UntilAsync(() => Sick.Replica.Condition.Level == ServiceLevel.None, 7);
    }

    /// <summary>Starts <see cref="Sick"/> again, with a replay that takes some time.</summary>
    public async Task RestartSlowlyAsync(double seconds = 1000)
    {
        var id = IdOf(Sick);
        var host = Cluster.HostOf(Sick);
        host.Crash(isPowerLoss: false);
        host.Start();
        await Cluster.StartAsync(id.Value);
        Sick = Cluster.Servers.Single(server => IdOf(server) == id);
        Hold(Sick, seconds);
    }

    /// <summary>Keeps one command open at the leader, for as long as the test runs.</summary>
    public void KeepBusy()
    {
        var leader = Leader;
        Cluster.HostOf(leader).Post(async void () =>
        {
            while (!leader.Replica.IsStopped)
                await leader.ProposeAsync(LabCluster.Command(KvRequest.Get("k")));
        });
    }
}
