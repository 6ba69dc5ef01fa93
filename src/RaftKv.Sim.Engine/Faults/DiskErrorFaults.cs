using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Makes one operation of a server's disk fail: a write that stores half of its bytes, a flush that drops the data, a
/// read, or an operation on file names. Or the disk is full or read-only.
/// </summary>
internal sealed class DiskErrorFaults(SimWorld world, IReadOnlyList<SimNode> servers, FaultSettings settings)
    : RepeatingFaults(world, settings.DiskErrorEvery, Lanes.DiskErrors)
{
    private readonly Dictionary<int, TimeSpan> _filledAt = [];

    /// <summary>The mean time after which a disk works again by itself; zero: never.</summary>
    public TimeSpan RepairAfter { get; init; }

    /// <summary>The time after which another program gives the space of a full disk back; zero: never.</summary>
    public TimeSpan FullFor { get; init; }

    /// <summary>When a disk was last filled so soon again that its node may see one long shortage.</summary>
    public TimeSpan? RefilledAt { get; private set; }

    protected override void Strike()
    {
        var victim = Choose.Choose("victim", servers.Count);
        var volume = ((SimStorage)servers[victim].Storage).Volume;
        switch (Choose.Choose("disk error", 6))
        {
            case 0:
                volume.Faults.NextWriteFails = true;
                Tell(victim, "its next write fails");
                break;
            case 1 when settings.FailsFlushes:
                volume.Faults.NextFlushFails = true;
                Tell(victim, "its next flush fails");
                break;
            case 2:
                volume.Faults.NextReadFails = true;
                Tell(victim, "its next read fails");
                break;
            case 3:
                volume.Faults.NextNameOperationFails = true;
                Tell(victim, "its next operation on file names fails");
                break;
            case 4:
                volume.Faults.IsReadOnly = true;
                Tell(victim, "its disk is read-only");
                break;
            default:
                volume.Faults.CapacityBytes = volume.UsedBytes + Choose.Choose("free bytes", 20_000);
                Tell(victim, "its disk is nearly full");
                if (_filledAt.TryGetValue(victim, out var before) && World.Now - before < 1.5 * FullFor)
                    RefilledAt = World.Now;
                _filledAt[victim] = World.Now;
                if (FullFor > TimeSpan.Zero)
                    Later(FullFor, () => volume.Faults.CapacityBytes = long.MaxValue);
                break;
        }

        if (RepairAfter > TimeSpan.Zero)
            Later(Choose.Exponential("repair", RepairAfter), () =>
            {
                volume.Faults.Repair();
                Tell(victim, "its disk works again");
            });
    }

    private void Tell(int victim, string what) =>
        World.Scheduler.Record(null, TraceKind.Fault, victim, 0, $"{servers[victim]}: {what}");
}
