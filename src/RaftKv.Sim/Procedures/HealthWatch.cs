using RaftKv.Maintenance;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Faults;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Procedures;

/// <summary>Asks for health, as <c>/readyz</c> and <c>client status</c> do, and checks the answers.</summary>
internal sealed class HealthWatch
{
    private readonly Site _site;
    private readonly SimNode _host;
    private readonly Dictionary<Machine, (int Generation, HealthProbe Probe)> _probes = [];

    public HealthWatch(Site site)
    {
        _site = site;
        _host = site.World.AddNode("monitor", _ => { });
        _host.Start();
        Monitor = new RepeatedOperation(
            site.World, Lanes.Cluster.HealthProbes, "readyz", _host, TimeSpan.FromMilliseconds(500), MonitorAsync);
    }

    /// <summary>Asks any node now and then, as a load balancer does.</summary>
    public RepeatedOperation Monitor { get; }

    /// <summary>Whether nobody but the operator asks for health. A node remembers its answer for a second.</summary>
    public bool IsQuiet { get; set; }

    /// <summary>Asks a node. If it is ready, it must have all that was committed when it last looked.</summary>
    public async Task<HealthReport> ProbeAsync(Machine machine, bool needsVote = false)
    {
        var (cluster, asked) = (_site.Cluster, _site.World.Now);
        var voters = KnownCluster.ServersOf(machine).Where(Votes).ToArray();
        var report = await ProbeOf(machine).ReadyAsync(needsVote);
        var hasVote = voters.Length > 0 || KnownCluster.ServersOf(machine).Any(Votes);
        if (needsVote && report.IsHealthy && !hasVote && machine.Server is not null)
            throw Promise.Health.Broken($"{machine.Address} is ready as a voter, but has no vote");
        // A node remembers its answer by its own clock.
        var slowdown = _site.Configuration.Faults.ClockFaults ? ClockFaults.MostSlowdown : 1;
        var oldest = asked - (HealthCheck.Timeout * slowdown);
        foreach (var server in voters.Where(server => report.IsHealthy && Votes(server) && !server.Replica.IsStopped))
        {
            if (HasLeftController(server))
                continue;
            var next = server.Replica.Applied.Next;
            if (cluster.Groups[server.Group.Value].AppliedAt(next) is { } at && at < oldest)
            {
                throw Promise.Health.Broken(
                    $"{machine.Address} is ready, but lacks entry {next} of {server.Group}, which was committed "
                    + $"{Seconds.Duration(asked - at)} before the question");
            }
        }

        return report;
    }

    /// <summary>Like <see cref="ProbeAsync"/>, for the operator.</summary>
    public HealthReport Ready(Machine machine) => Ask(machine, "readyz", () => ProbeAsync(machine));

    public HealthReport Live(Machine machine) => Ask(machine, "livez", () => ProbeOf(machine).LiveAsync());

    /// <summary>Requires that a check of a node fails now, in all forms of the answer.</summary>
    public void RequireFailure(Machine machine, string check, string although)
    {
        var report = Ready(machine);
        var fails = report.Results.Any(result => result.Check == check && result.Problem is not null);
        Promise.Health.Require(
            fails && report.HttpStatus == 503
            && report.ToText().Contains($"[-]{check} failed", StringComparison.Ordinal)
            && report.ToJson().Contains("\"health\":\"false\"", StringComparison.Ordinal),
            $"the check '{check}' of {machine.Address} passes although {although}: {report.ToJson().TrimEnd()}");
    }

    public void AwaitReady(Machine machine) =>
        _site.LetCatchUp(machine, () => _site.Insist($"the wait until {machine.Address} is ready", () =>
        {
            var report = Ready(machine).ForReadiness();
            _site.LastProblem = report.ToJson().TrimEnd();
            return report.HttpStatus == 200;
        }));

    /// <summary>Runs <c>client status</c>.</summary>
    /// <returns>Why the cluster does not work; null if it does.</returns>
    public string? Status(IReadOnlyList<string>? endpoints = null) => AskStatus(endpoints ?? _site.Endpoints).Problem();

    /// <summary>Like <see cref="Status"/>, but a store that its clients have filled counts as working.</summary>
    public string? StatusBesideFullStore()
    {
        var status = AskStatus(_site.Endpoints);
        return IsOnlyFull(status.First) && status.Shards.All(shard => shard.Problem() is null || IsOnlyFull(shard))
            ? null
            : status.Problem();
    }

    /// <summary>Whether the only fault of a group is a full store, in a seed that has a limit.</summary>
    public bool IsOnlyFull(ClusterStatus group)
    {
        string[] faults = [.. group.Answers.SelectMany(answer => answer.Status?.Faults ?? [])];
        return _site.Configuration is { Storage.Limits.MaxStoreBytes: > 0 } or { Operations.MemoryBytes: > 0 }
                or { Operator.Grows: true }
            && group.ProblemOfGroup() is null && faults.Length > 0
            && Array.TrueForAll(faults, fault => fault.StartsWith(NodeHealth.StoreIsFull, StringComparison.Ordinal));
    }

    /// <summary>Runs <c>client status</c>, for all that it finds.</summary>
    public StoreStatus AskStatus(IReadOnlyList<string> endpoints)
    {
        var status = new StoreStatus();
        _site.Desk.Run(platform => status.AskAsync(_site.NewClerk(platform, endpoints), default));
        return status;
    }

    private static bool Votes(KvServer server) => server.Replica.Raft.Configuration.IsVoter(server.Replica.Raft.Id);

    /// <summary>A node that has missed its removal from the controller may go on with its shards.</summary>
    private bool HasLeftController(KvServer server) => server.Settings.IsController
        && _site.Cluster.Groups[0].Members is { } members && members.Find(server.Replica.Raft.Id) is null;

    private async Task MonitorAsync(NodePlatform platform, IDecisions choose)
    {
        var machine = _site.Machines[choose.Choose("node", _site.Machines.Count)];
        if (_site.Cluster.Nodes.Contains(machine) && machine != _site.Lent && !IsQuiet)
            await ProbeAsync(machine, needsVote: true);
    }

    private HealthProbe ProbeOf(Machine machine)
    {
        if (!_probes.TryGetValue(machine, out var known) || known.Generation != machine.Host.Generation)
            _probes[machine] = known = (machine.Host.Generation, new(machine.Host.Platform!.Loop, _host.Time));
        known.Probe.Health = machine.Server?.Node.Health;
        return known.Probe;
    }

    private HealthReport Ask(Machine machine, string page, Func<Task<HealthReport>> ask)
    {
        Task<HealthReport>? asking = null;
        var asked = _site.World.Now;
        _host.Post(() => asking = ask());
        _site.World.Await($"/{page} of {machine.Address}", () => asking is { IsCompleted: true });
        Promise.Health.Require(
            _site.World.Now - asked <= TimeSpan.FromSeconds(3), $"/{page} of {machine.Address} takes more than 3 s");
        return asking!.GetAwaiter().GetResult();
    }
}
