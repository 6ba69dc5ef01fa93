using RaftKv.Sim.Cluster;
using RaftKv.Sim.World;

namespace RaftKv.Scenarios.Rigs;

/// <summary>A disk of its own, so that a test can restart its process.</summary>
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

    public void Restart(bool losesPower)
    {
        Disk.Stop();
        if (losesPower)
            Volume.LosePower(_rig.World.Decisions.Stream(Concern.Workload, 0));
        Disk = Mount();
    }

    private SimDisk Mount() => new(_rig.World.Scheduler, loop: null, Volume, _rig.World.Decisions.Stream(Concern.Workload, 0));
}
