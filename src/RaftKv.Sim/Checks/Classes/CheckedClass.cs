using RaftKv.Classes;
using RaftKv.KeyValue;

namespace RaftKv.Sim.Checks;

/// <summary>One release of the class that the servers of a seed host. All its calls pass the checks.</summary>
/// <param name="release">The code.</param>
/// <param name="checks">The checks, which all servers share.</param>
/// <param name="heaps">The memory of the servers.</param>
/// <param name="pauses">Learns of the work for versions.</param>
/// <param name="drift">Lets servers differ; <see langword="null"/>: none does.</param>
internal sealed class CheckedClass(
    ReplicatedClass release, CallChecks checks, ClassHeaps heaps, VersionPauses pauses, IClassDrift? drift = null)
    : IHostedClass
{
    public ReplicatedClass Release => release;

    public string Name => release.Name;

    public HostedVersion Newest => release.Newest;

    public static InstanceState StateOf(KvStateMachine store) =>
        ((CheckedInstance)store.State.Class.Object.Instance).State;

    public static object ValueOf(KvStateMachine store) => ((CheckedInstance)store.State.Class.Object.Instance).Value;

    public string? WhyUnknown(KvRequest request, HostedVersion version) => release.WhyUnknown(request, version);

    public IEnumerable<string> WarningsOf(HostedVersion version) => release.WarningsOf(version);

    public string? WhyTooNew(HostedVersion version) => release.WhyTooNew(version);

    public bool FreesMemory(KvRequest call) => release.FreesMemory(call);

    public IHostedInstance Create(HostedVersion version)
    {
        var created = new CheckedInstance(release.Create(version), checks, heaps, pauses, drift);
        checks.Created(created.State);
        return created;
    }

    public IHostedInstance Load(ReadOnlyMemory<byte> state, HostedVersion version) =>
        new CheckedInstance(release.Load(state, version).RequireReadableTimers(), checks, heaps, pauses, drift);

    public void Check(StateSnapshot snapshot, HostedVersion version) => release.Check(snapshot, version);

    private sealed class CheckedInstance(
        ClassInstance instance, CallChecks checks, ClassHeaps heaps, VersionPauses pauses, IClassDrift? drift)
        : IHostedInstance
    {
        // The time of the last command.
        private long _timeMs;

        public InstanceState State { get; private set; } = new(instance);

        public int OldestReader => instance.OldestReader;

        public PendingTimer? NextTimer => instance.NextTimer;

        public long? NextKeyExpiryMs => instance.NextKeyExpiryMs;

        public object Value => instance.Value;

        public string? TimerObstacle => instance.TimerObstacle;

        public CallOutcome Run(KvRequest request, CallInput input)
        {
            var before = State;
            PendingTimer[]? timers = request.Key == LeaderCalls.Timers.Key ? [.. instance.Timers.All] : null;
            var asAtFirst = input with { IsReplay = false, LoggedResult = null };
            (var outcome, State) = checks.Run(instance, before, request, asAtFirst);
            if (timers is not null)
                checks.ReportTimers(TimerCheck.ProblemOfRun(timers, outcome, [.. instance.Timers.All], input.TimeMs));
            if (!request.IsReadOnly && before.Version.Number > 0)
            {
                checks.CheckInput(input, _timeMs);
                _timeMs = input.TimeMs;
            }

            outcome = drift?.Disturb(request, outcome) ?? outcome;
            if (!request.IsReadOnly && drift?.TryDisturb(instance, input) == true)
                State = new InstanceState(instance);
            var growthBytes = request.IsReadOnly ? 0 : heaps.Allocate(before, State, input.IsReplay);
            return outcome with { GrowthBytes = growthBytes };
        }

        public byte[] Save() => State.Snapshot;

        public StateSurvey Survey(HostedVersion? blocked) =>
            instance.Survey(blocked) with { HeapBytes = heaps.BytesOf(State) };

        public bool ReloadsFor(HostedVersion version) => instance.ReloadsFor(version);

        public IHostedInstance Upgrade(HostedVersion version, bool convertsTimers, Action<byte[]>? reloaded)
        {
            PendingTimer[] timers = [.. instance.Timers.All];
            if (ReloadsFor(version))
                pauses.Note(new VersionWork(version, IsCheck: false));
            var upgraded = instance.Upgrade(version, convertsTimers, reloaded);
            checks.ReportTimers(TimerCheck.ProblemOfUpgrade(timers, upgraded));
            return new CheckedInstance(upgraded, checks, heaps, pauses, drift) { _timeMs = _timeMs };
        }

        public string? FindObstacle(HostedVersion version)
        {
            var obstacle = instance.FindObstacle(version);
            pauses.Note(new VersionWork(version, IsCheck: true, obstacle));
            return obstacle;
        }
    }
}
