using System.Reflection;
using System.Runtime.CompilerServices;
using RaftKv.Sim.World;

namespace RaftKv.Sim;

/// <summary>
/// A scenario without a subclass, and with all faults: <c>new ScenarioTest(run => …).Run()</c>. Derive from
/// <see cref="Scenario{TSettings}"/> only if seeds draw settings of your own.
/// </summary>
public sealed class ScenarioTest : Scenario
{
    private static readonly FaultSettings _usual = new();

    private readonly Action<ScenarioRun> _scenario;

    /// <summary>Creates the test.</summary>
    /// <param name="scenario">
    /// Adds hosts to an empty world, runs it and checks the result. Several threads call it at once, each for another
    /// seed, so the state of a run belongs into its local variables.
    /// </param>
    /// <exception cref="ArgumentException">The scenario is an async method.</exception>
    public ScenarioTest(Action<ScenarioRun> scenario)
    {
        ArgumentNullException.ThrowIfNull(scenario);
        if (scenario.Method.IsDefined(typeof(AsyncStateMachineAttribute)))
            throw new ArgumentException(
                "A scenario cannot be async, because it runs the world itself. Await in the programs of its nodes.",
                nameof(scenario));
        _scenario = scenario;
    }

    /// <summary>The kinds of faults that seeds draw from. The default is <see cref="FaultKinds.All"/>.</summary>
    public FaultKinds Faults { get; init; } = FaultKinds.All;

    /// <summary>
    /// The time in which the system notices a failure, such as its election timeout. A partition, a pause or a crash
    /// lasts a few times as long. The default is half a second. With a longer time, faults are as much rarer, and go
    /// on for as much longer.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">The time is below a millisecond or above a minute.</exception>
    public TimeSpan TimeScale
    {
        get;
        init
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(value, TimeSpan.FromMilliseconds(1));
            ArgumentOutOfRangeException.ThrowIfGreaterThan(value, TimeSpan.FromMinutes(1));
            field = value;
        }
    } = _usual.TimeScale;

    internal override Type SettingsType => typeof(ScenarioSettings);

    internal override IEnumerable<Func<ScenarioSettings, ScenarioSettings>> SimplifyingSteps => [];

    internal override bool IsReplayed(ulong seed) => RepeatedSeeds.Includes(seed);

    internal override void Play(ScenarioRun run, ScenarioSettings settings) => _scenario(run);

    private protected override ScenarioSettings DrawSettings(IDecisions choose)
    {
        var faults = FaultSettings.Draw(choose, Faults);
        var factor = Math.Max(1, TimeScale / _usual.TimeScale);
        return new()
        {
            Faults = faults with
            {
                TimeScale = TimeScale,
                Duration = faults.Duration * factor,
                PartitionEvery = faults.PartitionEvery * factor,
                CrashEvery = faults.CrashEvery * factor,
                PauseEvery = faults.PauseEvery * factor,
                DiskErrorEvery = faults.DiskErrorEvery * factor,
                DiskHangEvery = faults.DiskHangEvery * factor,
            },
        };
    }
}
