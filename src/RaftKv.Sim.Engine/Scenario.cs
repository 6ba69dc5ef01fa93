using RaftKv.Sim.Commands;
using RaftKv.Sim.World;

namespace RaftKv.Sim;

/// <summary>
/// A system that the simulator can test. Create a <see cref="ScenarioTest"/>, or derive from
/// <see cref="Scenario{TSettings}"/>.
/// </summary>
public abstract class Scenario
{
    private protected Scenario()
    {
    }

    /// <summary>
    /// The words that a user types before <c>replay</c> or <c>report</c> to reach this scenario, for the commands that
    /// sweeps and reports suggest. Set it if the program has several scenarios. Null: the program alone.
    /// </summary>
    public string? CommandPrefix { get; init; }

    /// <summary>
    /// The real CPU time after which a single event fails its seed. Code between events gets ten times as long. Null:
    /// both get five minutes, or 30 seconds once the command's time limit is over.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">The time is not positive.</exception>
    public TimeSpan? CpuLimit
    {
        get => Watchdog.CpuLimit;
        init => Watchdog = Watchdog with { CpuLimit = value };
    }

#pragma warning disable RS0030 // No world calls this.
    /// <summary>
    /// Receives the text with which <c>Run</c> and <c>Replay</c> say what they have run. The default is the console.
    /// With xUnit, use <c>WriteLine</c> of the test's <c>ITestOutputHelper</c>.
    /// </summary>
    public Action<string> Print { get; init; } = Console.WriteLine;
#pragma warning restore RS0030

    internal virtual Watchdog Watchdog { get; init; } = new() { LimitSetting = "Scenario.CpuLimit" };

    /// <summary>The name in schedule files.</summary>
    internal virtual string Name => GetType().Name;

    /// <summary>The command that replays this scenario's schedules, without its arguments.</summary>
    internal virtual string Command => CommandPrefix ?? ThisProgram.Command;

    /// <summary>Interprets this scenario's trace for pictures and reports.</summary>
    internal virtual Vocabulary Vocabulary => Vocabulary.General;

    /// <summary>Whether simulated code has threads of its own, which it may block.</summary>
    internal virtual bool HasThreads => false;

    /// <inheritdoc cref="WorldOptions.RunsUserCode"/>
    internal virtual bool RunsUserCode => true;

    /// <summary>Whether <see cref="Command"/> can repeat a run from its seed alone, without a file.</summary>
    internal virtual bool ReplaysBySeed => true;

    /// <summary>Whether the texts of a seed that runs again must be the same, and not only its trace hash.</summary>
    internal virtual bool ComparesTraces => true;

    /// <summary>The word before the number of a run, in messages and in the names of files.</summary>
    internal virtual string RunWord => "seed";

    /// <summary>The kinds of seeds that <c>sweep --focus</c> can select.</summary>
    internal virtual IReadOnlyList<string> Focuses => [];

    internal abstract Type SettingsType { get; }

    /// <summary>The steps of <see cref="Scenario{TSettings}.Simplifications"/>.</summary>
    internal abstract IEnumerable<Func<ScenarioSettings, ScenarioSettings>> SimplifyingSteps { get; }

    /// <summary>
    /// Runs one command of the simulator on this scenario, such as <c>sweep</c>, <c>replay</c>, <c>minimize</c>,
    /// <c>timeline</c> or <c>report</c>. <c>--help</c> lists all. Call this from the main method, or from a test.
    /// </summary>
    /// <param name="arguments">The command and its options; none: <c>sweep</c>.</param>
    /// <param name="output">Receives the results; null: the console.</param>
    /// <param name="error">Receives complaints about the arguments; null: the console.</param>
    /// <returns>The exit code. 0: every property held. 1: one was violated. 2: wrong usage. 3: undecided.</returns>
    public int RunCommandLine(string[] arguments, TextWriter? output = null, TextWriter? error = null)
    {
        ArgumentNullException.ThrowIfNull(arguments);
        var root = ScenarioCommandLine.Create(this, $"Simulates {Name} under random faults.");
        return ScenarioCommandLine.Run(root, arguments, output, error);
    }

    /// <summary>
    /// Runs seeds until one fails, for a unit test. Some seeds run again, and must do exactly the same. A failure is
    /// reduced, and its report goes into the folder <c>failures</c>.
    /// </summary>
    /// <param name="firstSeed">The first seed.</param>
    /// <param name="lastSeed">The last seed.</param>
    /// <exception cref="ScenarioException">
    /// A seed has failed or is undecided, a condition of <see cref="ScenarioRun.Sometimes"/> was never true, or a kind
    /// of operation or request has never got its answer.
    /// </exception>
    public void Run(ulong firstSeed = 1, ulong lastSeed = 1000)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(lastSeed, firstSeed);
        UnitTestSweep.Run(this, new SeedRange(firstSeed, lastSeed), TimeSpan.MaxValue);
    }

    /// <summary>
    /// Runs new seeds until one fails or the time is over. The first seed is random, so each call tests other runs.
    /// <see cref="Print"/> gets their range.
    /// </summary>
    /// <param name="timeLimit">The real time after which no further seed begins. At least one seed runs.</param>
    /// <exception cref="ScenarioException">As for a range of seeds.</exception>
    public void Run(TimeSpan timeLimit)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(timeLimit, TimeSpan.Zero);
        UnitTestSweep.Run(this, UnitTestSweep.NewSeeds(), timeLimit);
    }

    /// <summary>Runs one seed once, on the calling thread, so that breakpoints hit only this run.</summary>
    /// <param name="seed">The seed.</param>
    /// <exception cref="ScenarioException">The seed has failed or is undecided.</exception>
    public void Replay(ulong seed) => UnitTestSweep.Replay(ScheduleOf(seed));

    /// <summary>Runs a saved schedule once, on the calling thread, so that breakpoints hit only this run.</summary>
    /// <param name="schedule">The path of its file, such as the reduced run that a failure names.</param>
    /// <exception cref="ScenarioException">The run has failed or is undecided.</exception>
    /// <exception cref="IOException">The file cannot be read.</exception>
    /// <exception cref="InvalidDataException">The file is no schedule of this scenario.</exception>
    public void Replay(string schedule)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(schedule);
        UnitTestSweep.Replay(ScheduleFile.Read(schedule, this).Schedule);
    }

    /// <summary>Another scenario whose schedule files this one's commands take, too; null if there is none.</summary>
    internal virtual Scenario? Related(string name) => null;

    /// <summary>The schedule that a sweep runs for a seed.</summary>
    internal virtual Schedule ScheduleOf(ulong seed) =>
        new(this, seed, DrawSettings(new Decisions(seed).Stream(Lanes.Settings)));

    /// <summary>The one of <see cref="Focuses"/> that settings belong to.</summary>
    internal virtual string FocusOf(ScenarioSettings settings) => "";

    /// <summary>Why random futures say nothing about the cause of a failure; null if they do.</summary>
    internal virtual string? WhyNoCause(SeedResult failure) => null;

    /// <summary>Names a setting that a user has put outside its range; null if there is none.</summary>
    internal virtual string? ProblemOf(ScenarioSettings settings) => null;

    /// <summary>Converts the settings of a saved schedule to today's.</summary>
    internal virtual void Convert(System.Text.Json.Nodes.JsonObject settings)
    {
    }

    /// <summary>
    /// Whether a sweep runs a seed again with its trace, which must not change the run. Reports rely on that.
    /// </summary>
    internal virtual bool IsReplayed(ulong seed) => RunsUserCode && seed % 1000 == 1;

    /// <summary>Whether a seed has a focus; null stands for any.</summary>
    internal bool HasFocus(ulong seed, string? focus) => focus is null || HasFocus(ScheduleOf(seed).Settings, focus);

    internal virtual bool HasFocus(ScenarioSettings settings, string focus) => FocusOf(settings) == focus;

    /// <summary>The network of a run, before any fault.</summary>
    internal virtual NetworkOptions NetworkOf(ScenarioSettings settings) => new()
    {
        Mode = settings.Faults.Delivery,
        Conditions = new LinkConditions
        {
            LatencyLeast = settings.Faults.Latency / 2,
            JitterMean = settings.Faults.Latency / 2,
            Straggler = settings.Faults.Reorder,
            Break = settings.Faults.Break,
            Drop = settings.Faults.Drop,
            Duplicate = settings.Faults.Duplicate,
            Reorder = settings.Faults.Reorder,
            Messages = settings.Faults.Messages,
        },
    };

    /// <summary>Runs a schedule. The arguments are those of <see cref="Schedule.Run"/>.</summary>
    internal virtual SeedResult Execute(
        Schedule schedule, TextWriter? trace, EscapeDetector? escapes, bool recordsIncidents, Action<SimWorld>? prepare)
    {
        // Without a detector, the steps of channels and their like would leave the world.
        using var own = escapes is null && RunsUserCode ? new EscapeDetector() : null;
        escapes ??= own;
        var run = new ScenarioRun(schedule, trace is not null, recordsIncidents, escapes);
        var scheduler = run.World.Scheduler;
        try
        {
            if (schedule.IsWatched)
                Watchdog.Run(schedule.Name, () => RunPlace.Of(schedule, scheduler), PlayHere);
            else
                PlayHere();
        }
        catch (StuckException stuck)
        {
            // If the event ends after all, so does its thread.
            scheduler.Watch = () => scheduler.Fail(null, stuck);
            throw;
        }
        finally
        {
            escapes?.Adopt();
            if (trace is not null)
            {
                trace.WriteLine(Vocabulary.TraceLegend);
                run.World.Trace.WriteTo(trace);
            }
        }

        scheduler.Adopt();
        return run.Result();

        void PlayHere()
        {
            scheduler.Adopt();
            escapes?.Adopt();
            prepare?.Invoke(run.World);
            var outside = SynchronizationContext.Current;
            SynchronizationContext.SetSynchronizationContext(scheduler.Context);
            try
            {
                Play(run, schedule.Settings);
                run.CheckThatItRan();
                run.Demands.CheckAtEnd();
            }
            catch (Exception failure)
            {
                scheduler.Fail(null, failure);
            }

            SynchronizationContext.SetSynchronizationContext(outside);
            run.Demands.CheckTasks();
        }
    }

    internal abstract void Play(ScenarioRun run, ScenarioSettings settings);

    private protected abstract ScenarioSettings DrawSettings(IDecisions choose);
}

/// <summary>
/// A system that the simulator can test: its hosts, its workload and its properties. Several threads use one scenario
/// at once, so the state of a run belongs into local variables of <see cref="Run"/>.
/// </summary>
/// <typeparam name="TSettings">
/// The settings of a run: <see cref="ScenarioSettings"/>, or a record that derives from it. Schedule files store its
/// public properties as JSON.
/// </typeparam>
public abstract class Scenario<TSettings> : Scenario
    where TSettings : ScenarioSettings
{
#pragma warning disable RS0022 // The base class has no protected members that this could expose.
    /// <summary>Creates the scenario.</summary>
    protected Scenario()
    {
    }
#pragma warning restore RS0022

    /// <summary>
    /// Changes that each make one setting simpler, such as one client fewer. <c>minimize</c> keeps those under which
    /// the run still fails. It simplifies the faults by itself.
    /// </summary>
    protected virtual IEnumerable<Func<TSettings, TSettings>> Simplifications => [];

    internal sealed override Type SettingsType => typeof(TSettings);

    internal sealed override IEnumerable<Func<ScenarioSettings, ScenarioSettings>> SimplifyingSteps =>
        Simplifications.Select(step => (Func<ScenarioSettings, ScenarioSettings>)(old => step((TSettings)old)));

    /// <summary>Draws the settings of a seed.</summary>
    /// <param name="choose">The seed's random choices.</param>
    protected abstract TSettings Draw(IDecisions choose);

    /// <summary>Adds hosts to an empty world, runs it and checks the result. An exception fails the seed.</summary>
    /// <param name="run">The world, with its faults and its workload.</param>
    /// <param name="settings">The settings from <see cref="Draw"/>, or simpler ones.</param>
    protected abstract void Run(ScenarioRun run, TSettings settings);

    internal sealed override void Play(ScenarioRun run, ScenarioSettings settings) => Run(run, (TSettings)settings);

    private protected sealed override ScenarioSettings DrawSettings(IDecisions choose) => Draw(choose);
}
