using RaftKv.Scheduling;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Lets time pass between the slices of a node's work. Computing takes no virtual time, so nothing could happen there
/// otherwise. A turn may come a little late. Or other work uses up a share for a while, and all who need it queue.
/// </summary>
internal sealed class TurnStalls : RepeatingFaults
{
    private const int TurnsPerDelay = 4;
    private const int PostsPerPause = 40;

    /// <summary>Short delays take at most this part of a node's time, so that it keeps up with its clients.</summary>
    private const int DelayedPart = 4;

    private readonly SimCluster _cluster;
    private readonly SeedConfiguration _configuration;
    private readonly IDecisions _delays;

    // The running processes, by the index of their hosts.
    private readonly SortedDictionary<int, Process> _processes = [];
    private Process? _pausesNext;

    public TurnStalls(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
        : base(world, configuration.ClusterFaults.StallsEvery, Lanes.Cluster.TurnStalls)
    {
        _cluster = cluster;
        _configuration = configuration;
        _delays = world.Decisions.Stream(Lanes.Cluster.TurnDelays);
        if (configuration.ClusterFaults is not { StallsEvery.Ticks: 0, TurnsTakeTime: false, AimsAtPairs: false })
            cluster.ServerStarted += (host, server, _, _) => Attach(cluster.Machines[host], server);
    }

    private bool DelaysTurns { get; set; }

    public override void Start()
    {
        base.Start();
        if (!_configuration.ClusterFaults.TurnsTakeTime)
            return;
        DelaysTurns = true;
        World.Scheduler.WaitBegins += OnWait;
        World.Scheduler.CallbackEnded += _ => PauseIfDue();
    }

    /// <summary>Uses up a share of a node, and holds its next turn back.</summary>
    /// <returns>Ends the stall.</returns>
    public Action Stall(Machine machine, TurnShare share) =>
        _processes.GetValueOrDefault(machine.Host.Index)?.Shares.Find(each => each.Share == share)?.Stall()
        ?? (static () => { });

    /// <summary>Ends all stalls at once, because the faults have ended.</summary>
    public void EndAll()
    {
        foreach (var share in _processes.Values.SelectMany(process => process.Shares))
            share.EndAll();
    }

    protected override void Strike()
    {
        var machine = _cluster.Machines[Choose.Choose("server", _cluster.Machines.Count)];
        if (Swarm.Often(Choose, "leader"))
            machine = _cluster.Leader(Choose) ?? machine;
        if (machine.Server is not { Turns: var turns })
            return;
        // A stall of commands holds up all other work, too, so it is the rarest.
        StallAtTimes(machine, turns.Applying, "commands", odds: 6);
        StallAtTimes(machine, turns.Reads, "reads", odds: 3);
        StallAtTimes(machine, turns.LongReads, "long reads", odds: 2);
        StallAtTimes(machine, turns.Watches, "watches", odds: 3);
    }

    private void StallAtTimes(Machine machine, TurnShare share, string name, int odds)
    {
        if (Choose.Choose("stalls", odds) != 0)
            return;
        var length = Choose.Between("length", TimeSpan.Zero, _configuration.ElectionTimeout);
        World.Scheduler.Record(null, TraceKind.Fault, machine.Host.Index, length.Ticks,
            $"{machine.Host} has no turn for {name} for {Seconds.Duration(length)}");
        Later(length, Stall(machine, share));
    }

    private void Attach(Machine machine, KvServer server)
    {
        var turns = server.Turns;
        var process = new Process((SimLoop)server.Node.Loop);
        foreach (var share in (TurnShare[])[turns.Applying, turns.Reads, turns.LongReads, turns.Watches])
        {
            var stalled = new StalledShare(process.Loop, share, turns.SliceWork);
            var post = share.PostTurn;
            share.PostTurn = turn => post(() => RunTurn(process, stalled, turn));
            process.Shares.Add(stalled);
        }

        _processes[machine.Host.Index] = process;
    }

    private void RunTurn(Process process, StalledShare share, Action turn)
    {
        if (DrawDelay(process, TurnsPerDelay) is { } delay)
            World.After(delay, share.Stall());
        share.Run(turn);
    }

    /// <summary>Work without a share posts its next slice. Input can only come first if the loop takes time.</summary>
    private void OnWait(object awaited)
    {
        if (awaited is SendOrPostCallback && World.Scheduler.Current is { } loop
            && _processes.TryGetValue(loop.Index, out var process))
            _pausesNext = process;
    }

    private void PauseIfDue()
    {
        var process = _pausesNext;
        _pausesNext = null;
        if (process is null or { Loop.IsPaused: true } || DrawDelay(process, PostsPerPause) is not { } delay)
            return;
        process.Loop.Pause();
        World.After(delay, process.Loop.Resume);
    }

    /// <returns>The time that passes now; null if none does.</returns>
    private TimeSpan? DrawDelay(Process process, int odds)
    {
        if (!DelaysTurns || IsStopped || World.Now < process.NextDelay || _delays.Choose("late turn", odds) != 0)
            return null;
        var roundTrip = (_configuration.Faults.Latency * 2) + _configuration.Faults.FlushLatency;
        var delay = _delays.Between("delay", TimeSpan.Zero, roundTrip);
        process.NextDelay = World.Now + (delay * DelayedPart);
        return delay;
    }

    private sealed record Process(SimLoop Loop)
    {
        public List<StalledShare> Shares { get; } = [];

        /// <summary>The time before which no further short delay begins.</summary>
        public TimeSpan NextDelay { get; set; }
    }
}
