using RaftKv.Consensus;
using RaftKv.Etcd;
using RaftKv.Etcd.Calls;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Reads that the servers' own hosts ask for: from every server that believes it leads, and now and then from any
/// other. Clerks soon leave a deposed leader, so only a probe notices that it still answers. A read must see everything
/// that was committed anywhere when it began. This is stricter than linearizability, because a new leader's first entry
/// changes no key. If the clients use the etcd API, the probes share their read barriers.
/// </summary>
internal sealed class ReadProbes(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    : RepeatingFaults(world, configuration.Workload.ReadProbeEvery, Lanes.Cluster.ReadProbes)
{
    private const int ProbesOfNewLeader = 6;

    private static readonly KvRequest _get = KvRequest.Get("k0");

    private bool UsesEtcdApi => configuration is { Etcd.ProbesBarrier: true, Workload.ReadProbeEvery.Ticks: > 0 };

    public override void Start()
    {
        base.Start();
        var group = cluster.Current.Groups[0];
        if (UsesEtcdApi)
            group.CommandApplied += (index, _, _) => JoinWaitingReads(isNew: index > group.Applied);
        if (configuration is { ClusterFaults.ProbesNewLeaders: true, Raft.LeaseReads: true }
            && configuration.Workload.ReadProbeEvery > TimeSpan.Zero)
            cluster.Elected += leader => Begin(() => ProbeUntilFirstCommit(leader.Server, ProbesOfNewLeader));
    }

    protected override void Strike() =>
        Probe(server => server.Replica.Raft.Role == Role.Leader || Choose.Choose("any", 8) == 7);

    /// <summary>A leader may get its lease before it knows what is committed. That lasts for about one flush.</summary>
    private void ProbeUntilFirstCommit(KvServer? leader, int probes)
    {
        var pause = configuration.Faults.Latency + (configuration.Faults.FlushLatency / 2);
        Later(Choose.Exponential("pause", pause), () =>
        {
            if (probes == 0 || leader?.Replica.Raft is not { Role: Role.Leader } raft
                || raft.CommitIndex >= cluster.Checks.LastCommitted)
                return;
            Probe(server => server.Replica.Raft.Leader == raft.Id);
            ProbeUntilFirstCommit(leader, probes - 1);
        });
    }

    /// <summary>A barrier that is under way may miss a new command, so a further read must not rely on it.</summary>
    private void JoinWaitingReads(bool isNew)
    {
        if (isNew && !IsStopped)
            Probe(server => server.Replica.WaitingReads > 0);
    }

    private void Probe(Func<KvServer, bool> isAsked)
    {
        var (choose, incident) = (Choose, World.Trace.Incident);
        foreach (var (index, machine) in cluster.Machines.Index())
        {
            if (cluster.ServerOn(index) is not { } server || !isAsked(server))
                continue;
            var etcd = UsesEtcdApi ? machine.Services as EtcdServices : null;
            machine.Host.Post(() => Read(server, etcd, choose, incident));
        }
    }

    // async void, so that an unexpected exception fails the seed.
    private async void Read(KvServer server, EtcdServices? etcd, IDecisions choose, Incident? incident)
    {
        var (committed, beganTicks) = (cluster.Checks.LastCommitted, World.Scheduler.NowTicks);
        var consistency = etcd is null ? DrawConsistency(choose) : ReadConsistency.ReadIndex;
        var one = new RequestId(1);
        var status = etcd is null
            ? (await server.ExecuteAsync(new KvCommand(_get, default, one, one) { Consistency = consistency })).Status
            : await ReadAsEtcdAsync(etcd, consistency);
        var applied = server.Replica.Applied;
        World.Trace.Incident = incident;
        World.Scheduler.Record(
            World.Scheduler.Current, TraceKind.Probe, applied.Value, (long)status,
            $"read k0 {HistoryText.Of(consistency)}, begun at {Seconds.Moment(beganTicks)}: {status}, "
            + $"index {applied} is applied, {committed} was committed at the beginning");
        World.Trace.Incident = null;
        if (status == KvStatus.Ok && applied < committed)
            World.Fail("a read sees what was committed before it",
                $"{server.Replica.Raft.Id} answers a read {HistoryText.Of(consistency)} from applied index {applied}, "
                + $"but index {committed} was committed when the read began at {Seconds.Moment(beganTicks)}");
    }

    private ReadConsistency DrawConsistency(IDecisions choose) => choose.Choose("how", 4) switch
    {
        0 when !cluster.DoClientsPause => ReadConsistency.Log,
        1 => ReadConsistency.ReadIndex,
        _ => ReadConsistency.Lease,
    };

    private static async Task<KvStatus> ReadAsEtcdAsync(EtcdServices etcd, ReadConsistency consistency)
    {
        try
        {
            return (await etcd.Reads.ReadAsync(_get, consistency, call: null, CancellationToken.None)).Status;
        }
        catch (EtcdException)
        {
            return KvStatus.NotLeader;
        }
    }
}
