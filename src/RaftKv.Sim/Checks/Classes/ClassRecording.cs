using System.Text;
using System.Text.Json;
using RaftKv.Classes;
using RaftKv.Classes.Json;
using RaftKv.KeyValue;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Checks;

/// <summary>Commands, results and snapshots of one version of a class. Later code must repeat them.</summary>
/// <param name="Format">The version of the file's format.</param>
/// <param name="Version">The version of the class.</param>
/// <param name="Stages">The first state, and those after further commands.</param>
internal sealed record ClassRecording(int Format, HostedVersion Version, ClassRecording.Stage[] Stages)
{
    private const string Returns = "returns ";
    private const int FirstFormat = 1;

    /// <summary>From this format on, the commands have run with <see cref="CallInput.ChecksTimers"/>.</summary>
    private const int WithCheckedTimers = 2;

    private const int StageCount = 4;
    private const int DrawsPerStage = 40;

    /// <summary>The first day of 2025.</summary>
    private const long FirstTimeMs = 1_735_689_600_000;

    private static readonly JsonSerializerOptions _json = new()
    {
        WriteIndented = true,
        NewLine = "\n",
        Encoder = LeafShape.Options.Encoder,
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
    };

    /// <exception cref="InvalidDataException">A command would stop a server.</exception>
    public static ClassRecording Of(ClassUnderTest tested, IDecisions choose)
    {
        var instance = tested.Class.Create();
        var draws = new CallDraws(tested);
        List<Stage> stages = [new([], TextOf(instance.Save()))];
        var timeMs = FirstTimeMs;
        while (stages.Count <= StageCount)
        {
            List<Command> commands = [];
            for (var draw = 0; draw < DrawsPerStage; draw++)
            {
                timeMs += choose.Choose("pause", 100);
                // The first half has no jumps, because many commands are accepted only before a deadline.
                if (stages.Count > StageCount / 2 && instance.NextTimer is { } timer
                    && choose.Choose("next timer", 4) == 0)
                    timeMs = Math.Clamp(timer.DueMs, timeMs, timeMs + (365 * TimeSpan.MillisecondsPerDay));
                if ((instance.NextTimer?.DueMs <= timeMs ? LeaderCalls.Timers : draws.Draw(choose)) is not { } call)
                    continue;
                // A leader rejects such a call, for example one with a removed enum member. It never reaches the log.
                if (call.Key != LeaderCalls.Timers.Key && tested.Class.WhyUnknown(call, tested.Class.Newest) != null)
                    continue;
                var seed = choose.Choose("seed", int.MaxValue);
                var input = new CallInput(0, timeMs, (ulong)seed, ChecksTimers: true);
                var observed = ObservedCall.Run(instance, call, input);
                if (observed.Stop is { } stop)
                    throw new InvalidDataException($"{tested.Describe(call)} stops a server: {stop}");
                var result = observed.Outcome.Result;
                draws.Returned(call, result);
                var method = Encoding.UTF8.GetString(call.Key.Span);
                if (!call.IsReadOnly)
                {
                    // The result of timers is a hash, which later code cannot free of its spelling.
                    var kept = observed.Outcome.Timers is null ? result : observed.Outcome.Plain ?? result;
                    commands.Add(new Command(method, TextOf(call.Value.Span), timeMs, seed, TextOf(kept)));
                }
            }

            stages.Add(new Stage([.. commands], TextOf(instance.Save())));
        }

        return new ClassRecording(WithCheckedTimers, tested.Class.Newest, [.. stages]);
    }

    /// <exception cref="JsonException">The text is no recording.</exception>
    public static ClassRecording Parse(string text) =>
        JsonSerializer.Deserialize<ClassRecording>(text, _json)
            is { Format: FirstFormat or WithCheckedTimers, Stages: [_, _, ..] } recording
            ? recording
            : throw new JsonException("it has no commands, or a newer release has written it");

    /// <summary>A command whose work the recording does not show; null if there is none.</summary>
    public string? AlwaysRefused() => Stages.SelectMany(stage => stage.Commands).GroupBy(command => command.Method)
        .FirstOrDefault(calls => !calls.Any(call => call.Result.StartsWith(Returns, StringComparison.Ordinal)))?.Key;

    /// <summary>Says what a <see cref="Replay(ClassUnderTest)"/> that has passed leaves open.</summary>
    public List<string> Warnings(ReplicatedClass code)
    {
        List<string> warnings = [];
        HashSet<KvKey> run = [];
        var instance = code.Create(Version);
        foreach (var command in Stages.SelectMany(stage => stage.Commands))
        {
            var outcome = Run(instance, command).Outcome;
            run.Add(command.Method);
            run.UnionWith((outcome.Timers ?? []).Where(ended => ended.HasRun).Select(ended => ended.Timer.Call.Key));
        }

        var missed = code.Methods
            .Where(method => !method.IsQuery && instance.Rules.Has(method) && !run.Contains(method.Key))
            .Select(method => method.IsTimer ? $"the timer {method}" : $"the command {method}")
            .Order(StringComparer.Ordinal).ToArray();
        if (missed.Length > 0)
            warnings.Add($"the recording has never run {string.Join(", ", missed)}, so it tests no change there.");
        warnings.AddRange(code.WarningsOf(Version));
        if (Version.Number > 0 && Version.Number < code.Newest.Number && instance.FindObstacle(code.Newest) is { } loss)
            warnings.Add($"version {code.Newest.Number} would not begin at the end of the recording, because {loss}");
        return warnings;
    }

    public string ToJson() => JsonSerializer.Serialize(this, _json) + "\n";

    /// <summary>Lets new code go on from a new instance and from each snapshot, and then begin its version.</summary>
    /// <returns>The first difference; null if there is none.</returns>
    public string? Replay(ClassUnderTest tested)
    {
        var code = tested.Class;
        if (Version.Number > code.Newest.Number)
            return $"it has version {Version.Number}, and a version never goes back";
        InstanceState? first = null;
        for (var start = 0; start <= Stages.Length; start++)
        {
            var instance = start == 0 ? code.Create(Version) : Load(code, Stages[start - 1]);
            var origin = start == 0 ? "from a new instance" : $"from snapshot {start}";
            var differences = Stages.Skip(start).Select(stage => Replay(tested, instance, stage));
            if (differences.OfType<string>().FirstOrDefault() is { } difference)
            {
                return $"{origin}, {difference}. Keep the old behaviour while Replicated.Version is {Version.Number}, "
                    + "and give the new one a higher version";
            }

            // A removed case in the state only delays the version, which is one of the warnings.
            var upgraded = new InstanceState(code.Load(instance.Save(), code.WithCases));
            if (upgraded.DifferenceFrom(first ??= upgraded) is { } unlike)
                return $"{origin}, the new version begins with another state than after a replay, in {unlike}";
        }

        return tested.Invariants.Where(invariant => !invariant.Holds(first!.Load().Value))
            .Select(invariant => $"'{invariant.Name}' does not hold when the new version begins").FirstOrDefault();
    }

    /// <summary>One character for each byte keeps JSON readable, and any other format whole.</summary>
    private static string TextOf(ReadOnlySpan<byte> bytes) => Encoding.Latin1.GetString(bytes);

    private static string TextOf(in KvResult result) =>
        (result.Succeeded ? Returns : "throws ") + TextOf(result.Value.GetValueOrDefault().Span);

    private static KvResult ResultOf(Command command) =>
        new(KvStatus.Ok, Encoding.Latin1.GetBytes(command.Result.Split(' ', 2)[^1]))
        {
            Succeeded = command.Result.StartsWith(Returns, StringComparison.Ordinal),
        };

    private static KvRequest CallOf(Command command) =>
        new(KvOperation.Call, command.Method, Encoding.Latin1.GetBytes(command.Arguments));

    private ObservedCall Run(ClassInstance instance, Command command) => ObservedCall.Run(
        instance, CallOf(command),
        new CallInput(0, command.TimeMs, (ulong)command.Seed, ChecksTimers: Format >= WithCheckedTimers));

    private ClassInstance Load(ReplicatedClass code, Stage stage) =>
        code.Load(Encoding.Latin1.GetBytes(stage.Snapshot), Version);

    private string? Replay(ClassUnderTest tested, ClassInstance instance, Stage stage)
    {
        foreach (var command in stage.Commands)
        {
            var call = CallOf(command);
            if (call.Key != LeaderCalls.Timers.Key && tested.Class.WhyUnknown(call, Version) is { } unknown)
                return unknown;
            var outcome = Run(instance, command).Outcome;
            var result = TextOf(outcome.Result);
            var recorded = ResultOf(command);
            if (!ObservedCall.HaveEqualValues(tested.Class, call, outcome.Result, recorded)
                && !ClassHistory.AreEqual(outcome.AsLogged ?? outcome.Plain ?? outcome.Result, recorded))
                return $"{tested.Describe(call)} has another result: {InstanceState.Contrast(result, command.Result)}";
        }

        // A snapshot of the old version leaves out the new fields.
        var reached = new InstanceState(new InstanceState(instance).Load());
        return reached.DifferenceFrom(new InstanceState(Load(tested.Class, stage))) is { } difference
            ? $"the commands lead to another state than the recorded one, in {difference}"
            : null;
    }

    /// <summary>Some commands, and the state after them.</summary>
    internal sealed record Stage(Command[] Commands, string Snapshot);

    internal sealed record Command(string Method, string Arguments, long TimeMs, int Seed, string Result);
}
