using RaftKv.KeyValue;
using RaftKv.Platform;

namespace RaftKv.Sim.World;

/// <summary>The disk of a host, and the access of the process that uses it now.</summary>
internal sealed class SimStorage(Scheduler scheduler, IDecisions decisions) : IStorageDevice
{
    private SimDisk? _inUse;

    /// <summary>The files, which survive crashes.</summary>
    public SimVolume Volume { get; } = new();

    public string Unflushed => Volume.Unflushed;

    /// <inheritdoc cref="SimDisk.OpenFiles"/>
    public int OpenFiles => _inUse?.OpenFiles ?? 0;

    public IDisk Attach(SimLoop loop) => _inUse = new SimDisk(scheduler, loop, Volume, decisions);

    /// <inheritdoc cref="SimDisk.MeasureAsync"/>
    public ValueTask<long> MeasureAsync(Func<long> measure) => _inUse!.MeasureAsync(measure);

    /// <summary>Creates a file that a crash deletes.</summary>
    public IScratchFile CreateScratchFile() => new SimScratchFile(Volume, decisions, _inUse!.ValuesThread);

    public void Crash(bool isPowerLoss)
    {
        _inUse?.Stop();
        Volume.Faults.HasReturnedWrongBytes = false;
        if (isPowerLoss)
            Volume.LosePower(decisions);
    }
}
