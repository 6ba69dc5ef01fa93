using RaftKv.Consensus;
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
/// changes no key.
/// </summary>
internal sealed class ReadProbes(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    : RepeatingFaults(world, configuration.Workload.ReadProbeEvery, Concern.Workload, lane: -1)
{
    protected override void Strike()
    {
        var (choose, incident) = (Choose, World.Trace.Incident);
        for (var index = 0; index < cluster.Hosts.Count; index++)
        {
            if (cluster.ServerOn(index) is not { } server)
                continue;
            if (server.Replica.Raft.Role == Role.Leader || Choose.Choose("any", 8) == 7)
                cluster.Hosts[index].Post(() => Read(server, choose, incident));
        }
    }

    // async void, so that an unexpected exception fails the seed.
    private async void Read(KvServer server, IDecisions choose, Incident? incident)
    {
        var (committed, beganTicks) = (cluster.Checks.LastCommitted, World.Scheduler.NowTicks);
        var one = new RequestId(1);
        var consistency = choose.Choose("how", 4) switch
        {
            0 when !cluster.DoClientsPause => ReadConsistency.Log,
            1 => ReadConsistency.ReadIndex,
            _ => ReadConsistency.Lease,
        };
        var reply = await server.ExecuteAsync(new KvCommand(KvRequest.Get("k0"), default, one, one)
        {
            Consistency = consistency,
        });
        var applied = server.Replica.Applied;
        World.Trace.Incident = incident;
        World.Scheduler.Record(
            World.Scheduler.Current, TraceKind.Probe, applied.Value, (long)reply.Status,
            $"read k0 {HistoryText.Of(consistency)}, begun at {Seconds.Moment(beganTicks)}: {reply.Status}, "
            + $"index {applied} is applied, {committed} was committed at the beginning");
        World.Trace.Incident = null;
        if (reply.Status == KvStatus.Ok && applied < committed)
            World.Fail("a read sees what was committed before it",
                $"{server.Replica.Raft.Id} answers a read {HistoryText.Of(consistency)} from applied index {applied}, "
                + $"but index {committed} was committed when the read began at {Seconds.Moment(beganTicks)}");
    }
}
