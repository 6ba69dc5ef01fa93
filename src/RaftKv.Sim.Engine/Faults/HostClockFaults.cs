using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Makes the clocks of hosts run up to twice as fast or half as fast, and sets their wall clocks forward or back.
/// </summary>
internal sealed class HostClockFaults(SimWorld world, IReadOnlyList<SimNode> hosts, FaultSettings settings)
    : RepeatingFaults(world, settings.ClockFaults ? TimeSpan.FromSeconds(2) : TimeSpan.Zero, Lanes.ClockFaults)
{
    /// <summary>Whether most jumps are below a second, as those of a time server are.</summary>
    public bool AreMild { get; init; }

    protected override void Strike()
    {
        var clock = hosts[Choose.Choose("victim", hosts.Count)].Time;
        if (Choose.Choose("rate or jump", 2) == 0)
            clock.SetRate(50 + Choose.Choose("rate", 151), 100);
        else
            clock.JumpWall(AreMild ? MildJump() : TimeSpan.FromSeconds(Choose.Choose("jump", 7201) - 3600));
    }

    private TimeSpan MildJump()
    {
        var most = Choose.Choose("size", 32) switch { 0 => 3_600_000, <= 4 => 10_000, _ => 1000 };
        return TimeSpan.FromMilliseconds(Choose.Choose("jump", (2 * most) + 1) - most);
    }
}
