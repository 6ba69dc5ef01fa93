using RaftKv.Sim.World;

namespace RaftKv.Sim.Parts;

/// <summary>A disk of its own, so that a drill can interrupt work at any of its operations.</summary>
internal sealed class LabDisk
{
    private readonly Rig _rig;

    public LabDisk(Rig rig)
    {
        _rig = rig;
        Disk = Mount();
    }

    public SimVolume Volume { get; } = new();

    /// <summary>The access of the present process.</summary>
    public SimDisk Disk { get; private set; }

    public DataFiles Files => new(Volume, Subdirectory.Root);

    /// <summary>Runs work that waits only for this disk. One of its next operations fails or never ends.</summary>
    /// <returns>Whether the work has ended before that. If not, a new process has the disk.</returns>
    public async Task<bool> SurvivesAsync(int mostOperations, Func<Task> work)
    {
        var left = _rig.Below(mostOperations);
        Volume.Faults.Operated = CountDown;
        CountDown();
        var running = Rig.FailureOfAsync(work);
        await _rig.SleepAsync(Rig.Moment);
        Volume.Faults.Operated = null;
        Volume.Faults.MeanLatency = TimeSpan.Zero;
        Volume.Faults.Repair();
        var failure = running.IsCompleted ? await running : null;
        if (running.IsCompleted && failure is null)
            return true;
        _rig.Require(failure?.GetBaseException() is null or InjectedFaultException, $"{failure}");
        Restart(losesPower: _rig.OneIn(2));
        return false;

        void CountDown()
        {
            // The disk reports only operations that take time.
            Volume.Faults.MeanLatency = TimeSpan.FromMicroseconds(50);
            if (left-- == 0)
                Break();
        }
    }

    public void Restart(bool losesPower)
    {
        _rig.Note(losesPower ? "the disk loses power" : "the process restarts");
        Disk.Stop();
        if (losesPower)
            Volume.LosePower(_rig.Choose);
        Disk = Mount();
    }

    private SimDisk Mount() => new(_rig.World.Scheduler, loop: null, Volume, _rig.Choose);

    private void Break()
    {
        var faults = Volume.Faults;
        var fault = _rig.Below(6);
        faults.NextFlushFails = fault is 0 or 1;
        faults.NextWriteFails = fault == 2;
        faults.NextNameOperationFails = fault == 3;
        faults.HangsUntilTicks = fault > 3 ? (_rig.Now + (Rig.Moment * 2)).Ticks : 0;
    }
}
