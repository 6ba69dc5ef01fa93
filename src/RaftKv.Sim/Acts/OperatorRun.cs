using RaftKv.Consensus;
using RaftKv.Server;
using RaftKv.Sim.World;
using RaftKv.Wire;

namespace RaftKv.Sim.Operator;

/// <summary>
/// Runs a seed with an operator. It founds a cluster, and does one drawn act after the other, while clients work and
/// faults occur. Each act is an incident, and leaves a cluster that can work. At the end, that cluster must serve the
/// clients and report that it is healthy.
/// </summary>
internal sealed class OperatorRun
{
    private const int Lane = 1;

    private readonly OperatorSettings _settings;
    private readonly SimWorld _world;
    private readonly Site _site;
    private readonly SiteClients _clients;
    private readonly BackupActs _backups;
    private readonly RestartActs _restarts;
    private readonly EtcdFlagActs _flags;

    /// <summary>The acts with their weights. An act returns false if the cluster is not fit for it.</summary>
    private readonly (int Weight, Func<bool> Run)[] _acts;

    public OperatorRun(ScenarioRun run, SeedConfiguration configuration, OperatorSettings settings)
    {
        (_settings, _world) = (settings, run.World);
        _world.Network.Describe = FrameText.Describe;
        _site = new Site(run, configuration, settings);
        _clients = new SiteClients(_site);
        _backups = new BackupActs(_site);
        _restarts = new RestartActs(_site);
        var (members, shards) = (new MemberActs(_site), new ShardActs(_site));
        var damage = new DamageActs(_site);
        var loss = new DiskLossActs(_site, members, shards);
        var strangers = new StrangerActs(_site, _clients, _backups, damage);
        _flags = new EtcdFlagActs(_site, members);
        _acts = settings.UsesEtcdFlags ? [(2, _flags.Change), (2, _flags.LoseDirectory), (1, _flags.Restart)] :
        [
            (4, _backups.Save),
            (4, new RestoreActs(_site, _clients, _backups).Restore),
            (4, new RecoveryActs(_site, _clients, _backups).Recover),
            (3, members.Change),
            (6, shards.Change),
            (2, loss.Replace),
            (4, damage.Damage),
            (2, _restarts.Restart),
            (6, _restarts.Upgrade),
            (3, strangers.Meet),
            (2, new SecondLifeActs(_site, _backups).Repeat),
            (2, new InternalKeyActs(_site).Write),
            (2, new HealthDrills(_site, _clients).Drill),
        ];
        run.Servers = [.. _site.Machines.Select(machine => machine.Host)];
        run.CompleteResult = result => result with
        {
            Operations = _clients.Operations,
            Situations = _site.Situations.ByName(),
        };
        foreach (var machine in _site.Machines)
            run.Describe(machine.Host, () => StateOf(machine));
    }

    public void Run()
    {
        _site.Cluster.Nodes.AddRange(_site.Machines.Take(_site.Configuration.Nodes));
        var foundsWithFlags = _settings.UsesEtcdFlags && _site.Protocol == ProtocolVersions.Supported.Newest;
        if (!foundsWithFlags)
            Found();
        _clients.Start();
        _site.BeginFaults();
        if (foundsWithFlags)
            _flags.Found();
        else if (_settings.UsesEtcdFlags)
            _flags.Adopt();
        var plan = _world.Decisions.Incidents.PlanOf(Concern.Membership, Lane);
        var pauses = _world.Decisions.Stream(Concern.Membership, Lane);
        for (var number = 1; number <= _settings.Acts; number++)
        {
            var act = new Incident(Concern.Membership, Lane, number);
            var pause = pauses.Between("pause", _site.ElectionTimeout / 2, _site.ElectionTimeout * 2);
            // A plan keeps the time of an act, so that it meets the same faults when earlier acts are removed.
            if (plan is not null)
                pause = new TimeSpan(plan.FirstOrDefault(each => each.Incident == act).AtTicks) - _world.Now;
            if (pause > TimeSpan.Zero)
            {
                // If the run fails during the pause, its plan must have the pause, too.
                _world.Decisions.Incidents.Announce(new PlannedIncident(act, (_world.Now + pause).Ticks));
                _world.Sleep(pause);
            }

            if (_world.Decisions.Incidents.TryBegin(act, _world.Scheduler.NowTicks))
                Perform(act);
        }

        (_site.Act, _site.Choose) = (null, _world.Decisions.Stream(Concern.Membership));
        Finish();
    }

    private static NodeState StateOf(Machine machine) => machine.Server?.Replica.Raft is { } raft
        ? RaftState.Of(raft, null)
        : new NodeState("no node");

    private void Found()
    {
        var cluster = _site.Cluster;
        var founders = new Configuration(cluster.Nodes.Select(node => node.Member));
        _site.Say($"founds a cluster of {cluster.Nodes.Count} nodes with {cluster.Shards} shards");
        foreach (var node in cluster.Nodes)
        {
            _site.Create(node, "init", platform => RaftNode.FoundAsync(
                SimCluster.ClusterId, node.Member.Id, founders, node.Options.Storage, platform.Disk, cluster.Shards));
        }
    }

    private void Perform(Incident act)
    {
        var choose = _world.Decisions.Stream(act);
        (_site.Act, _site.Choose) = (act, choose);
        _site.CommandFaults.BeginAct(act.Number);
        var losesPower = choose.Choose("power loss", 4) > 0;
        foreach (var machine in _site.Machines)
            machine.LosesPower = losesPower;
        while (true)
        {
            var drawn = choose.Choose("act", _acts.Sum(each => each.Weight));
            if (_acts.First(each => (drawn -= each.Weight) < 0).Run())
                return;
        }
    }

    private void Finish()
    {
        _backups.Finish();
        _site.Stabilize();
        _restarts.Upgrade();
        _clients.Finish();
        foreach (var node in _site.Cluster.Nodes)
            _site.Health.AwaitReady(node);
        _site.Insist("client status", () => (_site.LastProblem = _site.Health.Status() ?? "").Length == 0);
    }
}
