using RaftKv.Classes;
using RaftKv.KeyValue;
using RaftKv.Scheduling;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Faults;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>
/// Gives the servers of a seed their class, and deploys newer code. A server starts with the latest deployed release.
/// </summary>
internal sealed class ClassServers : RepeatingFaults
{
    /// <summary>The time of a job after <see cref="TrySlowDown"/>. It ends within an attempt of a client.</summary>
    public static readonly TimeSpan BriefJob = TimeSpan.FromMilliseconds(60);

    private const long MemoryLimitBytes = 1L << 30;

    /// <summary>The election time-outs for restarts, an election, and two long checks.</summary>
    private const int TimeoutsToDeploy = 30;

    private readonly SimCluster _cluster;
    private readonly SeedConfiguration _configuration;
    private readonly CheckedClass[] _releases;
    private readonly IDecisions _delays;
    private readonly IDecisions _shadows;
    private readonly ClassReplays _replays;
    private readonly ClassHeaps _heaps;
    private int _deployed;
    private bool _isNextJobSlow;
    private bool _deploysAtEnd;

    public ClassServers(
        ScenarioRun run, SimCluster cluster, SeedConfiguration configuration, ClassUnderTest tested,
        ClassReplays replays)
        : base(run.World, configuration.Class?.DeployEvery ?? default, Lanes.Cluster.Deployments)
    {
        _cluster = cluster;
        _replays = replays;
        _configuration = configuration;
        _delays = run.World.Decisions.Stream(Lanes.Cluster.ClassDelays);
        _shadows = run.World.Decisions.Stream(Lanes.Cluster.Shadows);
        var checks = new CallChecks(run, tested);
        var heapBytesPerByte = RoomBytes == 0 ? 0 : new MemoryPolicy(MemoryLimitBytes).SmallStoreBytes / RoomBytes;
        _heaps = new ClassHeaps(run.World.Scheduler, heapBytesPerByte, GarbageBytes * heapBytesPerByte);
        Pauses = new VersionPauses(run.World, cluster.Situations);
        if (configuration.Class is { } settings && (settings.Drifts || settings.DriftsAtEnd))
            Drift = new ClassDrift(run.World, cluster, configuration.ElectionTimeout, settings.Drifts);
        var codes = tested.Older.Append(tested.Class);
        _releases = [.. codes.Select(code => new CheckedClass(code, checks, _heaps, Pauses, Drift))];
        _deployed = Math.Clamp(configuration.Class?.FirstRelease ?? 0, 0, _releases.Length - 1);
        cluster.Configure(WithClass);
    }

    /// <inheritdoc cref="ClassSettings.RoomBytes"/>
    public int RoomBytes => _configuration.Class?.RoomBytes ?? 0;

    public VersionPauses Pauses { get; }

    public ClassDrift? Drift { get; }

    /// <summary>The latest deployed code.</summary>
    public ReplicatedClass Code => _releases[_deployed].Release;

    private int GarbageBytes => _configuration.Class?.GarbageBytes ?? 0;

    private List<Machine> Running => [.. _cluster.Machines.Where(one => one is { Server: not null, IsExiting: false })];

    private bool HasSlowJobs => _configuration.Kind is SeedKind.General or SeedKind.Snapshots && !IsStopped;

    /// <summary>Sometimes makes the next job of the sweep's own class slow, and says whether it has.</summary>
    public bool TrySlowDown()
    {
        var isSlow = _configuration.Class is not null && HasSlowJobs && _delays.Choose("slow query", 10) == 0;
        _isNextJobSlow |= isSlow;
        return isSlow;
    }

    /// <returns>Whether there was a newer release.</returns>
    public bool DeployNext()
    {
        if (_deployed == _releases.Length - 1)
            return false;
        _deployed++;
        return true;
    }

    /// <summary>Deploys the next release, if the version of the present one has begun.</summary>
    public void DeployIfSettled()
    {
        if (Running.Exists(machine => ClassOn(machine) is { Commands: > 0 } on && on.Version == Code.Newest))
            DeployNext();
    }

    /// <summary>
    /// Gives all servers the next release at once, for the checks of the <see cref="Pauses"/>. The version need not
    /// begin, because a member may be gone, or the state may have an obstacle.
    /// </summary>
    public void DeployAtEnd()
    {
        DeployIfSettled();
        var servers = Running;
        foreach (var old in servers.Where(machine => ClassOn(machine).Object.Class != _releases[_deployed]))
            old.Exit("gets newer code", _configuration.ElectionTimeout / 4);
        _deploysAtEnd = true;
        World.RunUntil(() => servers.TrueForAll(HasBegun), _configuration.ElectionTimeout * TimeoutsToDeploy);
        _deploysAtEnd = false;

        bool HasBegun(Machine machine) =>
            machine.Server?.Class is { IsWorkerBusy: false } && ClassOn(machine).Version == Code.Newest;
    }

    /// <summary>The checks have found the states equal and storable, so no server may say otherwise.</summary>
    public void RequireNoAlarm()
    {
        foreach (var server in _cluster.Machines.Select(machine => machine.Server).OfType<KvServer>())
        {
            var hosted = server.StateMachine.State.Class.Object;
            var problem = hosted.SnapshotProblem ?? (hosted.HasShadowFailed ? hosted.ShadowProblem : null);
            var difference = Drift is { HasDrifted: true } ? null : server.Class?.Health.OwnDifference;
            if ((difference ?? problem) is { } alarm)
                World.Fail("servers with equal states raise no alarm", alarm);
        }
    }

    protected override void Strike()
    {
        if (Running.FindAll(machine => ClassOn(machine).Object.Class != _releases[_deployed]) is [_, ..] old)
            NextOf(old).Exit("gets newer code", _configuration.ElectionTimeout / 4);
        else
            DeployIfSettled();
    }

    /// <summary>Only members delay a new version, so a server that waits to be added gets its code first.</summary>
    private Machine NextOf(List<Machine> old) =>
        old.Find(machine => _cluster.Current.Groups[0].Members?.Find(machine.Member.Id) is null)
        ?? old[Choose.Choose("server", old.Count)];

    private static ClassState ClassOn(Machine machine) => machine.Server!.StateMachine.State.Class;

    /// <summary>Some seeds allow short values only, which would reject most calls.</summary>
    private KvServerOptions WithClass(KvServerOptions options) => options with
    {
        Storage = options.Storage with { History = _replays.HistoryOf(options.Address) },
        KeyValue = options.KeyValue with
        {
            Class = _releases[_deployed],
            ClassServing = new()
            {
                RunOnWorker = RunAsideAsync,
                Heap = GarbageBytes > 0 ? _heaps : null,
                KeepsShadow = _shadows.Choose("shadow", 2) == 1,
                CompareEvery = _configuration.ElectionTimeout * 2,
            },
            Memory = RoomBytes == 0 ? options.KeyValue.Memory : new MemoryAccount(MemoryLimitBytes),
            Limits = options.KeyValue.Limits with { MaxValueBytes = KvLimits.Default.MaxValueBytes },
        },
    };

    /// <summary>Another thread is a delay, in which the loop goes on. A few jobs are slow.</summary>
    private async Task RunAsideAsync(Action job)
    {
        // The servers of a further cluster have no delays.
        var machine = _cluster.Machines.FirstOrDefault(each => each.Host.Platform?.Loop.IsCurrent == true);
        var isSlow = machine is not null && HasSlowJobs && (_isNextJobSlow || _delays.Choose("slow job", 30) == 0);
        var duration = _isNextJobSlow ? BriefJob : _configuration.ElectionTimeout;
        _isNextJobSlow = false;
        if (isSlow)
            await Task.Delay(duration, machine!.Host.Platform!.Time);
        else
            await Task.Yield();
        while (machine?.Hooks.WorkerDelays.Find(delay => !delay.IsCompleted) is { } open)
            await open;
        if (machine?.Server is { } server && _configuration.Class is { } settings && (!IsStopped || _deploysAtEnd))
            await Pauses.RunAsync(job, server, settings.VersionWork);
        else
            job();
    }
}
