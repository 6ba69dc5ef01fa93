namespace RaftKv.Sim.World;

/// <summary>Schedules the arrivals of the packets that one end of a connection sends.</summary>
internal sealed class PacketArrivals(Scheduler scheduler, Link link)
{
    private long _firstTicks;

    /// <summary>The time before which no further packet arrives in order.</summary>
    public long LastTicks { get; set; }

    /// <summary>Schedules a packet that does not overtake earlier ones.</summary>
    public void AddInOrder(Packet packet, SimLoop receiver, long leavesTicks, TimeSpan? delay)
    {
        var arrivalTicks = leavesTicks + (delay ?? link.DrawLatency()).Ticks;
        LastTicks = Math.Max(LastTicks, arrivalTicks);
        if (packet.Sequence == 0)
            _firstTicks = LastTicks;
        packet.DueTicks = LastTicks;
        scheduler.At(LastTicks, receiver, packet);
    }

    /// <summary>Schedules a packet that others may overtake, and that may overtake all others but the first.</summary>
    public void AddOutOfOrder(Packet packet, SimLoop receiver, TimeSpan? delay)
    {
        delay ??= link.DrawLatency() + link.Choose.Exponential("reorder delay", link.Conditions.ReorderDelayMean);
        var arrivalTicks = Math.Max(_firstTicks, scheduler.NowTicks + delay.Value.Ticks);
        packet.DueTicks = arrivalTicks;
        scheduler.At(arrivalTicks, receiver, packet);
    }
}
