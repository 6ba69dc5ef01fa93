using RaftKv.Server;
using RaftKv.Sim.World;
using RaftKv.Storage;

namespace RaftKv.Sim.Cluster;

/// <summary>
/// A snapshot that was only meant to free space, and has met a full disk. A node may survive this one error of its data
/// files, if it deletes the unfinished file.
/// </summary>
internal sealed class OptionalSnapshot(SimVolume volume, string file, KvServer server)
{
    /// <summary>Whether the node has deleted the file, or has tried to while another program held it.</summary>
    /// <remarks>A snapshot that reads cold history moves other values to the scratch file.</remarks>
    public bool IsGivenUp => file == SimScratchFile.Name
        ? server.Disk.WasDiskFull
        : volume.Files.GetValueOrDefault(file) is null or { HasOutlivedDeletion: true };

    /// <summary>Whether the server still works on a snapshot, because its disk is slow.</summary>
    public bool IsOpen => server.Replica is { IsStopped: false, Snapshots.IsSaving: true };

    /// <returns>Null if a fault has hit anything else.</returns>
    public static OptionalSnapshot? HitBy(InjectedFaultException? fault, Machine machine)
    {
        if (fault is not { IsDiskFull: true, File: { } file })
            return null;
        if (file != SimScratchFile.Name && !IsUnfinishedSnapshot(file))
            return null;
        var server = KnownCluster.ServersOf(machine).Concat(machine.SideServers())
            .FirstOrDefault(each => each.Disk.IsRunning && each.Replica.Snapshots.IsSaving);
        return server is null ? null : new OptionalSnapshot(machine.Disk.Volume, file, server);
    }

    private static bool IsUnfinishedSnapshot(string file) =>
        file.Contains(SnapshotHeader.Prefix, StringComparison.Ordinal)
        && file.EndsWith(TemporaryFiles.Suffix, StringComparison.Ordinal);
}
