using RaftKv.KeyValue;
using RaftKv.Sim.Procedures;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Play;

/// <summary>Makes the schedules of <c>play</c>: a cluster in which nothing happens, and a user's actions.</summary>
internal static class Playground
{
    private const int SeedsToTry = 50;

    /// <summary>The page shows a run of this length before it asks for more.</summary>
    private static readonly TimeSpan _firstDuration = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Three servers that run Raft as the paper has it, without pre-votes, leases or CheckQuorum. Messages and disks
    /// are slow, so that one speed of the page shows them and the timers. A lost message blocks no later one.
    /// </summary>
    public static SeedConfiguration Settings { get; } = new()
    {
        Nodes = 3,
        GivesUpSoon = true,
        ConnectsAtOnce = true,
        Script = [],
        Faults = new FaultSettings
        {
            Duration = _firstDuration,
            TimeScale = TimeSpan.FromMilliseconds(400),
            Delivery = DeliveryMode.Adversarial,
            Latency = TimeSpan.FromMilliseconds(20),
            FlushLatency = TimeSpan.FromMilliseconds(5),
        },
        ClusterFaults = new ClusterFaultSettings(),
        Workload = new WorkloadSettings
        {
            Clerks = 0,
            CallersPerClerk = 1,
            Keys = 0,
            ThinkTime = TimeSpan.Zero,
            Mix = new WorkloadMix { Gets = 0, Appends = 0 },
            AttemptTimeout = TimeSpan.FromSeconds(1),
            LogReadPercent = 0,
            AnyServerPercent = 0,
            StaleReadPercent = 0,
            ReadProbeEvery = TimeSpan.Zero,
            LongValuePercent = 0,
        },
        Raft = new RaftSettings
        {
            HeartbeatInterval = TimeSpan.FromMilliseconds(100),
            LowPriority = 0,
            PreVoters = 0,
            QuorumCheckers = 0,
            LeaseReads = false,
            ClockDriftPercent = 0,
            MaxAppendBytes = 1 << 16,
            MaxInflightAppends = 64,
            MaxInflightBytes = 1 << 20,
            MaxUncommittedBytes = 1 << 20,
            SnapshotBytesPerSecond = 0,
        },
        Storage = new StorageSettings
        {
            SnapshotEveryEntries = 50,
            TrailingEntries = 0,
            SnapshotChunkBytes = 1 << 16,
            SegmentBytes = 1 << 16,
            Store = KvStoreKind.HashMap,
            Limits = new KvLimits(),
        },
    };

    /// <summary>The run that <c>play</c> opens without an argument.</summary>
    public static Schedule Empty => field ??= FreePlay(Settings.Nodes);

    /// <summary>Free play with as many servers as the paper's examples have.</summary>
    public static Schedule FiveServers => field ??= FreePlay(servers: 5);

    /// <summary>Every user gets the same run, so its first two elections should be typical: no split votes.</summary>
    private static Schedule FreePlay(int servers)
    {
        var first = new Schedule(ClusterScenario.Instance, Seed: 1, Settings with { Nodes = servers });
        var candidates = Enumerable.Range(1, SeedsToTry).Select(seed => first with { Seed = (ulong)seed });
        return candidates.FirstOrDefault(HasClearSuccessor, first);
    }

    /// <summary>A server draws one time-out for each term, so the next candidate is known in advance.</summary>
    private static bool HasClearSuccessor(Schedule schedule)
    {
        var film = FilmRecorder.Record(schedule);
        var timeouts = (
            from name in film.Servers.Keys
            where film.FrameOf(name, _firstDuration) is { Term: 1 } server
                && server.Leader != name && server.VotedFor == server.Leader
            let timer = film.Timers[name][^1]
            select timer.Ends - timer.At).Order().ToList();
        return timeouts.Count == film.Servers.Count - 1 && timeouts[1] - timeouts[0] > Settings.Raft.HeartbeatInterval;
    }

    extension(Schedule schedule)
    {
        /// <summary>Whether the user is the only client, so that the run can go on as long as they like.</summary>
        public bool IsOpenEnded => schedule.Configuration is { Script: not null, Workload.Clerks: 0 };

        /// <summary>The user's actions that take place.</summary>
        public IReadOnlyList<UserAction> Actions =>
        [
            .. ScriptedActions.Planned(schedule.Configuration.Script ?? [], schedule.Plan).Select(each => each.Action),
        ];

        /// <summary>Replaces the user's actions, and the time for which faults may occur.</summary>
        public Schedule With(IReadOnlyList<UserAction> actions, TimeSpan duration)
        {
            var settings = schedule.Configuration;
            var planned = actions.Select(
                (action, position) => new PlannedIncident(ScriptedActions.IncidentAt(position), action.At.Ticks));
            return schedule with
            {
                Settings = settings with { Script = actions, Faults = settings.Faults with { Duration = duration } },
                Plan = schedule.Plan?.Where(each => each.Incident.Concern != Concern.Script).Concat(planned).ToArray(),
            };
        }
    }
}
