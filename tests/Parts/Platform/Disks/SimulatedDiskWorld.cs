using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Rigs;
using RaftKv.Sim.World;

namespace RaftKv.Parts.Platform.Disks;

/// <summary>The disk that the simulator gives its nodes.</summary>
internal sealed class SimulatedDiskWorld : DiskWorld
{
    private static readonly TimeSpan _pause = TimeSpan.FromSeconds(1);
    private readonly Scheduler _scheduler = new(new Trace());
    private readonly SimVolume _volume = new();
    private SimDisk? _disk;

    public override IDisk Start()
    {
        _disk?.Stop();
        return _disk = new SimDisk(_scheduler, null, _volume, new Decisions(1).Stream(Concern.Disk));
    }

    public override IScratchFile CreateScratchFile() =>
        new SimScratchFile(_volume, new Decisions(1).Stream(Concern.Disk), _disk!.ValuesThread);

    public override void Fail(DiskError error)
    {
        Repair();
        var faults = _volume.Faults;
        switch (error)
        {
            case DiskError.NextRead: faults.NextReadFails = true; break;
            case DiskError.NextWrite: faults.NextWriteFails = true; break;
            case DiskError.NextFlush: faults.NextFlushFails = true; break;
            case DiskError.NextNameOperation: faults.NextNameOperationFails = true; break;
            case DiskError.Full: faults.CapacityBytes = 0; break;
            case DiskError.ReadOnly: faults.IsReadOnly = true; break;
            // The simulated disk needs to know in advance when the hang ends.
            case DiskError.Hanging: faults.HangsUntilTicks = _scheduler.NowTicks + (2 * _pause.Ticks); break;
            // A partial write that is continued looks like a single write, so the simulated disk does not have this
            // error.
            case DiskError.ShortWrites: break;
        }
    }

    public override void Repair() => _volume.Faults.Repair();

    public override Task PauseAsync()
    {
        var pause = new Pause();
        _scheduler.After(_pause, null, pause);
        return pause.End.Task;
    }

    public override Task RunAsync(Func<Task> action)
    {
        var outside = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(null);
        try
        {
            var running = action();
            _scheduler.Run(long.MaxValue, () => running.IsCompleted);
            return running;
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(outside);
        }
    }

    private sealed class Pause : SimEvent
    {
        public TaskCompletionSource End { get; } = new();

        public override void Fire(long argument) => End.SetResult();
    }
}
