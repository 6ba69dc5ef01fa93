using RaftKv.Consensus;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Etcd;
using RaftKv.Sim.Faults;
using RaftKv.Sim.Workload;
using RaftKv.Sim.World;
using RaftKv.Wire;

namespace RaftKv.Sim;

/// <summary>
/// Runs one seed. First, clients use a cluster while faults occur. Then everything is repaired, the clients must get
/// their answers, and the cluster must converge. In some seeds, links fail again, but a majority stays connected and
/// must serve a new client. Another client reads every key. At the end the checker judges the whole history.
/// </summary>
internal sealed class Simulation
{
    private readonly ScenarioRun _run;
    private readonly SeedConfiguration _configuration;
    private readonly SimWorld _world;
    private readonly SimCluster _cluster;
    private readonly SimNode[] _servers;
    private readonly IWorkload _workload;
    private readonly FaultInjector[] _faults;

    public Simulation(ScenarioRun run, SeedConfiguration configuration)
    {
        (_run, _configuration, _world) = (run, configuration, run.World);
        _world.Network.Describe = FrameText.Describe;
        _cluster = new SimCluster(_world, configuration);
        _servers = [.. _world.Nodes];
        _workload = configuration switch
        {
            { Etcd: not null } => new EtcdWorkload(run, _cluster, configuration),
            { Operations: not null } => new OperationWorkload(_world, _cluster, configuration),
            _ => new PlainWorkload(run, _cluster, configuration),
        };
        _faults =
        [
            new PartitionFaults(_world, _cluster.Hosts, configuration.Faults),
            new SlowConnectFaults(_world, configuration),
            new SlowLinkFaults(_world, _cluster, configuration),
            new CrashFaults(_world, _cluster.Hosts, configuration.Faults),
            new LeaderFaults(_world, _cluster, configuration),
            new RivalFaults(_world, _cluster, configuration),
            new RefusalFaults(_world, _cluster, configuration),
            new TransferFaults(_world, _cluster, configuration),
            new PauseFaults(_world, _cluster.Hosts, configuration.Faults),
            new LateReplyFaults(_world, _cluster, configuration),
            new ClockFaults(_world, _cluster, configuration),
            new StandstillFaults(_world, _cluster, configuration),
            new DiskErrorFaults(_world, _cluster.Hosts, configuration.Faults),
            new DiskHangFaults(_world, _cluster, configuration, _workload),
            new DiskLossFaults(_world, _cluster, configuration),
            new MembershipFaults(_world, _cluster, configuration),
            new LongTurnFaults(_world, _cluster, configuration),
            new StrangerFaults(_world, _cluster, configuration),
            new ReadProbes(_world, _cluster, configuration),
            .. AimedFaults.At(configuration.ClusterFaults.AimedAt, _world, _cluster.Hosts, configuration.Faults),
        ];
        (run.Servers, run.CompleteResult) = (_cluster.Hosts, Complete);
    }

    /// <inheritdoc cref="Schedule.Run"/>
    public static SeedResult Run(
        Schedule schedule, TextWriter? trace = null, EscapeDetector? escapes = null, bool recordsIncidents = false,
        Action<SimWorld>? prepare = null) => schedule.Run(trace, escapes, recordsIncidents, prepare);

    public void Run()
    {
        foreach (var node in _servers)
            node.Start();
        _workload.Start();
        _run.Inject(_faults);
        _world.RunFor(_configuration.Faults.Duration);
        _run.Repair(_cluster.Hosts);
        var patience = Patience();
        if (!_world.RunUntil(() => _workload.IsDone, patience + _workload.LongestPause))
            _run.Fail("progress after the faults", StillWaiting(patience));
        // Before the next write, because a write would also repair a follower that is stuck.
        RequireConvergence();
        if (_configuration.ClusterFaults.LosesLinksForGood)
        {
            var ledTerms = _cluster.Checks.LedTerms;
            LastingPartition.Begin(_world, _cluster.Hosts);
            Visit("visitor", patience);
            if (_cluster.Checks.LedTerms > ledTerms)
                _cluster.Checks.Situations.Reach(Situation.ElectedInLastingPartition);
            _world.Network.Heal();
        }

        Visit("audit", patience);
        RequireConvergence();
        foreach (var side in _cluster.Sides)
        {
            if (!_world.RunUntil(() => side.Unsettled() is null, patience))
                _run.Fail("progress of a side group", side.Unsettled()!);
        }

        _workload.Judge();
    }

    /// <summary>The time in which a repaired cluster must recover.</summary>
    /// <remarks>
    /// A sender gives up a connection with lost bytes only after SilenceMost. Elections and retries come after that. In
    /// the worst case, all servers but one then need a snapshot, have to begin again with a newer one, and receive the
    /// entries after it one by one. Their pieces queue at the leader's disk, which reads one at a time.
    /// </remarks>
    private TimeSpan Patience()
    {
        var snapshot = (double)_cluster.SnapshotBytes;
        var perEntry = (_configuration.Faults.Latency * 2) + _configuration.Faults.FlushLatency;
        var perPiece = perEntry + (_configuration.Faults.FlushLatency * (_cluster.Hosts.Count - 1));
        var catchUp = (perPiece * (2 * snapshot / _configuration.Storage.SnapshotChunkBytes))
            + (perEntry * _cluster.Checks.LastCommitted.Value);
        var limited = _configuration.Raft.SnapshotBytesPerSecond is > 0 and var rate
            ? TimeSpan.FromSeconds(2 * snapshot * _cluster.Hosts.Count / rate) : TimeSpan.Zero;
        return new NetworkOptions().SilenceMost + (_configuration.ElectionTimeout * 40) + catchUp + limited;
    }

    private void RequireConvergence()
    {
        var patience = Patience();
        if (_world.RunUntil(() => _cluster.Unsettled() is null, patience) || _world.Failure is not null)
            return;
        // The leader may have committed a backlog meanwhile. Then its snapshot is larger than the limit assumed.
        var more = Patience() - patience;
        if (more > TimeSpan.Zero && _world.RunUntil(() => _cluster.Unsettled() is null, more))
            return;
        _run.Fail("convergence after the faults",
            $"{Seconds.Duration(more > TimeSpan.Zero ? patience + more : patience)} after everything was repaired, "
            + $"{_cluster.Unsettled()}; {_cluster.DescribeFollowers()}");
    }

    /// <summary>Lets a new client write once and read every key.</summary>
    private void Visit(string name, TimeSpan patience)
    {
        if (_world.Failure is not null)
            return;
        if (!_world.RunUntil(_workload.Visit(name), patience))
            _run.Fail("progress after the faults", StillWaiting(patience));
    }

    private string StillWaiting(TimeSpan patience)
    {
        string[] waiting = [.. _workload.Waiting];
        return $"{Seconds.Duration(patience)} after everything was repaired, {waiting.Length} operations still wait: "
            + string.Join("; ", waiting.Take(5)) + (waiting.Length > 5 ? "; …" : "");
    }

    private SeedResult Complete(SeedResult result)
    {
        result = _workload.Complete(result) with
        {
            Elections = _cluster.Checks.LedTerms,
            Situations = _cluster.Checks.Situations.ByName(),
        };
        if (!_run.IsTraced)
            return result;
        var culprit = _cluster.Sides.Select(side => side.FindCulprit(result.Contradiction))
            .FirstOrDefault(culprit => culprit is not null);
        var (group, logs) = culprit ?? (GroupId.First, _cluster.Checks.DescribeLogs());
        return result with
        {
            Logs = [.. logs],
            States = [.. result.States.Where(change => change.Part == group.Value)],
            ConcernsFailure = line => GroupLines.Concerns(group, line),
        };
    }
}
