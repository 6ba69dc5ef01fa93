using RaftKv.Sim.World;

namespace RaftKv.Sim.Minimizing;

/// <summary>The steps that simplify the settings of a schedule, the most effective first.</summary>
internal static class SimplerSettings
{
    /// <summary>Each step simplifies one setting, or returns equal settings.</summary>
    public static IEnumerable<Func<Schedule, ScenarioSettings>> StepsOf(Scenario scenario) =>
    [
        Faults(old => old with { Drop = Ratio.Zero, Duplicate = Ratio.Zero, Reorder = Ratio.Zero, Break = Ratio.Zero }),
        Messages(old => old with { Drop = Ratio.Zero }),
        Messages(old => old with { Duplicate = Ratio.Zero }),
        Messages(old => old with { Late = Ratio.Zero }),
        Messages(old => old with { Delay = TimeSpan.Zero }),
        Shorter,
        .. scenario.SimplifyingSteps.Select(step => (Func<Schedule, ScenarioSettings>)(old => step(old.Settings))),
        Faults(old => old with { Delivery = DeliveryMode.Ordered }),
        Faults(old => old with { DiskErrorEvery = default }),
        Faults(old => old with { DiskHangEvery = default }),
        Faults(old => old with { ClockFaults = false }),
        Faults(old => old with { SwitchesThreads = false }),
    ];

    private static Func<Schedule, ScenarioSettings> Faults(Func<FaultSettings, FaultSettings> step) =>
        old => old.Settings with { Faults = step(old.Settings.Faults) };

    private static Func<Schedule, ScenarioSettings> Messages(Func<MessageConditions, MessageConditions> step) =>
        Faults(old => old with { Messages = old.Messages is { } messages ? step(messages) : null });

    /// <summary>Ends the run soon after the last incident, so that runs without a failure are short.</summary>
    private static ScenarioSettings Shorter(Schedule old)
    {
        var last = new TimeSpan(old.Plan!.Select(planned => planned.AtTicks).DefaultIfEmpty().Max());
        var faults = old.Settings.Faults;
        var duration = last + (faults.TimeScale * 5);
        return duration < faults.Duration
            ? old.Settings with { Faults = faults with { Duration = duration } }
            : old.Settings;
    }
}
