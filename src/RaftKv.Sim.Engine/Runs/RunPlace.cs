using RaftKv.Sim.World;

namespace RaftKv.Sim;

/// <summary>Where a run stands.</summary>
/// <param name="Progress">A number that changes while the run advances.</param>
/// <param name="Text">The code that runs, as the subject of a sentence.</param>
internal sealed record RunPlace(long Progress, string Text)
{
    /// <summary>The schedule; null for code that runs in no world.</summary>
    public Schedule? Schedule { get; private init; }

    /// <summary>The number of the event that runs; null: none does.</summary>
    public long? Event { get; private init; }

    public bool IsBetweenEvents => Schedule is not null && Event is null;

    /// <summary>Looks at a world. Any thread may call this.</summary>
    public static RunPlace Of(Schedule schedule, Scheduler scheduler)
    {
        var begun = scheduler.EventCount;
        var time = Seconds.Moment(scheduler.NowTicks);
        if (!scheduler.IsRunning || begun == 0)
            return new(begun, $"the scenario's own code at {time}") { Schedule = schedule };
        var host = scheduler.Current is { } loop ? $" on {loop.Name}" : "";
        return new(begun, $"event {begun - 1} at {time}{host}") { Schedule = schedule, Event = begun - 1 };
    }
}
