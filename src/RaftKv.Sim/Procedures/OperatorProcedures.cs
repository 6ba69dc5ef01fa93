using RaftKv.Consensus;
using RaftKv.Server;
using RaftKv.Sim.Clients;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Procedures;

/// <summary>
/// The operator of a seed. It founds a cluster, and runs one drawn procedure after the other, while clients work and
/// faults occur. Each procedure is an incident, and leaves a cluster that can work.
/// </summary>
internal sealed class OperatorProcedures
{
    private readonly OperatorSettings _settings;
    private readonly SimWorld _world;
    private readonly Site _site;
    private readonly BackupProcedures _backups;
    private readonly RestartProcedures _restarts;
    private readonly EtcdFlagProcedures _flags;
    private readonly UnrestProcedures _unrest;
    private readonly LastingLearner _learner;
    private readonly GrownStoreProcedures _grown;
    private readonly UnevenStoreProcedures _uneven;

    /// <summary>The procedures with their weights. Each returns false if the cluster is not fit for it.</summary>
    private readonly (int Weight, Func<bool> Run)[] _procedures;

    public OperatorProcedures(Site site)
    {
        _site = site;
        _settings = site.Configuration.Operator!;
        _world = site.World;
        _backups = new BackupProcedures(_site);
        _restarts = new RestartProcedures(_site);
        var (members, shards) = (new MemberProcedures(_site), new ShardProcedures(_site));
        var damage = new DamageProcedures(_site);
        var loss = new DiskLossProcedures(_site, members, shards);
        var strangers = new StrangerProcedures(_site, _backups, damage);
        _flags = new EtcdFlagProcedures(_site, members);
        var hasUsers = site.Clerks?.Store.Users is not null;
        var recovery = new RecoveryProcedures(_site, _backups);
        _unrest = new UnrestProcedures(_site, members);
        _learner = new LastingLearner(_site, members, _settings.UsesEtcdFlags ? _flags.AddLearner : members.AddLearner);
        // The clients of a class cannot leave an address to another cluster.
        var withKeys = site.Clients is ClassWorkload ? 0 : 1;
        var inUnrest = _settings.WorksInUnrest ? 1 : 0;
        var logs = new LostLogProcedures(_site, _backups, _settings.UsesEtcdFlags ? _flags.TryRestart : TryServe);
        var losesLogs = _settings.LosesLogs ? 1 : 0;
        (int, Func<bool>)[] withFlags =
        [
            (2, _flags.Change), (_settings.KeepsDirectories ? 0 : 2, _flags.LoseDirectory), (1, _flags.Restart),
            (losesLogs, logs.Lose), (_settings.LosesFounders ? 6 : 0, _flags.LoseTwoFounders),
        ];
        _grown = new GrownStoreProcedures(_site, shards);
        (int, Func<bool>)[] whenGrown =
        [
            (6, new ReplacementProcedures(_site, shards).Replace), (3, _grown.Shrink), (1, _grown.ChangeCopies),
            (2, new RestoreProcedures(_site, _backups).Restore), (1, new StatusProcedures(_site).Outage),
        ];
        _uneven = new UnevenStoreProcedures(_site, shards);
        (int, Func<bool>)[] whenUneven =
        [
            (2, _uneven.Fill), (3, _uneven.FillWithoutNode), (4, _uneven.Join),
            (3, new ReplacementProcedures(_site, shards).Replace), (1, new RestoreProcedures(_site, _backups).Restore),
        ];
        _procedures = _settings.IsUneven ? whenUneven :
            _settings.Grows ? whenGrown : _settings.UsesEtcdFlags ? withFlags :
        [
            (4, _backups.Save),
            (hasUsers ? 4 : 0, _backups.SaveWithoutRoot),
            (4, new RestoreProcedures(_site, _backups).Restore),
            (_settings.IsUntidy ? 8 : 4, recovery.Recover),
            (_settings.IsUntidy ? 6 : 3, members.Change),
            (6, shards.Change),
            (2, loss.Replace),
            (4, damage.Damage),
            (2, new ConversionProcedures(_site, _backups).Convert),
            (2, _restarts.Restart),
            // A restore or a recovery upgrades all nodes at once, so this must often come first.
            (_settings.VariesOrder ? 30 : 6, _restarts.Upgrade),
            (10 * (1 - withKeys), _restarts.Deploy),
            (3 * withKeys, strangers.Meet),
            (2 * withKeys, new SecondIncarnationProcedures(_site, _backups).Repeat),
            // This procedure replaces the users, which the other clients need.
            (site.Clerks is not null && !hasUsers ? 2 : 0, new InternalKeyProcedures(_site).Write),
            (2, new HealthProcedures(_site).ProvokeFailure),
            (4 * inUnrest, () => _unrest.During(recovery.Recover)),
            (4 * inUnrest, () => _unrest.During(() => members.Change() || shards.Change())),
            (inUnrest, () => _unrest.During(_backups.Save)),
            (_settings.Salvages ? 12 : 0, new SalvageProcedures(_site, _backups).Salvage),
            (3 * losesLogs, logs.Lose),
        ];
    }

    /// <summary>Runs the procedures, ends the faults, and upgrades the nodes that are still old.</summary>
    public void Run()
    {
        var foundsWithFlags = _settings.UsesEtcdFlags && !_settings.ChangesToEtcdFlags();
        if (_settings.ChangesToEtcdFlags())
            _flags.Certify();
        if (!foundsWithFlags)
            Found();
        if (_settings.IsUneven)
            _uneven.Grow();
        else if (_settings.Grows)
            _grown.Grow();
        _site.Health.Monitor.Start();
        _site.BeginFaults();
        if (foundsWithFlags)
            _flags.Found();
        else if (_settings.UsesEtcdFlags)
            _flags.Adopt();
        var plan = _world.Decisions.Incidents.PlanOf(Lanes.Cluster.Procedures);
        var pauses = _world.Decisions.Stream(Lanes.Cluster.Procedures);
        for (var number = 1; number <= _settings.Procedures; number++)
        {
            var procedure = Lanes.Cluster.Procedures.Incident(number);
            var pause = pauses.Between("pause", _site.ElectionTimeout / 2, _site.ElectionTimeout * 2);
            // A plan keeps the time of a procedure, so that it meets the same faults when earlier ones are removed.
            if (plan is not null)
                pause = new TimeSpan(plan.FirstOrDefault(each => each.Incident == procedure).AtTicks) - _world.Now;
            if (pause > TimeSpan.Zero)
            {
                // If the run fails during the pause, its plan must have the pause, too.
                _world.Decisions.Incidents.Announce(new PlannedIncident(procedure, (_world.Now + pause).Ticks));
                _world.Sleep(pause);
            }

            if (_world.Decisions.Incidents.TryBegin(procedure, _world.Scheduler.NowTicks))
                Perform(procedure);
        }

        _site.Procedure = null;
        _site.Choose = _world.Decisions.Stream(Lanes.Cluster.Administrator);
        _backups.Finish();
        _site.Stabilize();
        _restarts.Upgrade(int.MaxValue);
        _site.Health.Monitor.Stop();
    }

    /// <summary>Requires that each node and <c>client status</c> report a healthy cluster.</summary>
    public void RequireHealth()
    {
        foreach (var node in _site.Cluster.Nodes)
            _site.Health.AwaitReady(node);
        _site.InsistOnNoProblem("client status", _site.Health.StatusBesideFullStore);
    }

    private IOException? TryServe(Machine node)
    {
        Site.Assign(node, _site.Cluster);
        return node.TryServe(_site.Cluster.Shards, joins: false, _site.Cluster.Nodes);
    }

    private void Found()
    {
        var cluster = _site.Cluster;
        var founders = new Configuration(cluster.Nodes.Select(node => node.Member));
        _site.Say($"founds a cluster of {cluster.Nodes.Count} nodes with {cluster.Shards} shards");
        _site.InAnyOrder(cluster.Nodes, node => _site.Create(node, "init", platform => RaftNode.FoundAsync(
            SimCluster.ClusterId, node.Member.Id, founders, node.Options.Storage, platform.Disk, cluster.Shards)));

        if (_site.Clerks?.Store.Users is not { } users)
            return;
        // From now on, each backup and each survivor has the users.
        _world.Await("the creation of the users", () => users.EnforcedSince is not null);
        _site.Settle();
    }

    private void Perform(Incident procedure)
    {
        var choose = _world.Decisions.Stream(procedure);
        (_site.Procedure, _site.Choose) = (procedure, choose);
        _site.CommandFaults.BeginProcedure(procedure.Number);
        var losesPower = choose.Choose("power loss", 4) > 0;
        foreach (var machine in _site.Machines)
            machine.LosesPower = losesPower;
        if (_settings.IsUntidy)
            _learner.During(RunAnyInUnrest);
        else
            RunAny();
        if (_settings.IsUneven)
            _uneven.RequireRoom();
        else if (_settings.Grows)
            _grown.RequireRoom();
    }

    private void RunAnyInUnrest()
    {
        var hasRun = _site.Often("unrest") && _unrest.During(RunAny);
        if (!hasRun)
            RunAny();
    }

    /// <returns>True, as any procedure does that has run.</returns>
    private bool RunAny()
    {
        while (!Swarm.Weighted(_site.Choose, "act", _procedures)())
            continue;
        return true;
    }
}
