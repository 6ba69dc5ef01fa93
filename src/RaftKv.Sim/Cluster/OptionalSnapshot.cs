using RaftKv.Server;
using RaftKv.Sim.World;
using RaftKv.Storage;

namespace RaftKv.Sim.Cluster;

/// <summary>
/// An unfinished snapshot that a node can do without: one for a backup, a peer's repair or a defragmentation, or one
/// that a learner receives. If it meets a full disk, the node must delete it and go on. So it must with a spill.
/// </summary>
internal sealed class OptionalSnapshot(SimVolume volume, string file, KvServer server)
{
    private readonly int _givenUpBefore = server.Replica.Snapshots.GivenUp;

    /// <summary>Whether the node has deleted the file, or has tried to while another program held it.</summary>
    /// <remarks>A snapshot that reads cold history moves other values to the scratch file.</remarks>
    public bool IsGivenUp => file == SimScratchFile.Name
        ? server.Replica.Snapshots.GivenUp > _givenUpBefore
        : volume.Files.GetValueOrDefault(file) is null or { HasOutlivedDeletion: true };

    /// <summary>Whether the server still works on a snapshot, because its disk is slow.</summary>
    public bool IsOpen => server.Replica is { IsStopped: false } replica
        && (replica.Snapshots.IsSaving || replica.SnapshotTransfers.QueuedBytes > 0);

    /// <returns>Null if a fault has hit anything else.</returns>
    public static OptionalSnapshot? HitBy(InjectedFaultException? fault, Machine machine) =>
        fault is { IsDiskFull: true, File: { } file } ? In(file, machine) : null;

    /// <returns>Null if the file is anything else.</returns>
    public static OptionalSnapshot? In(string file, Machine machine)
    {
        var servers = KnownCluster.ServersOf(machine).Concat(machine.SideServers());
        var server = file == SimScratchFile.Name
            ? servers.FirstOrDefault(each => each.Replica.Snapshots.IsSavingOptional)
            : servers.FirstOrDefault(each => CanDoWithout(each, file));
        return server is null ? null : new OptionalSnapshot(machine.Disk.Volume, file, server);
    }

    private static bool CanDoWithout(KvServer server, string file)
    {
        if (server.Replica.IsStopped || !file.EndsWith(TemporaryFiles.Suffix, StringComparison.Ordinal))
            return false;
        var raft = server.Replica.Raft;
        var snapshots = server.Replica.Snapshots;
        var own = SnapshotHeader.FileName(server.Node.Options.StoredAs(server.Group, raft.Id), snapshots.LastCut);
        var isOfGroup = file.Contains(own[..SnapshotHeader.GroupNameLength], StringComparison.Ordinal);
        if (file.EndsWith(SpillFile.Suffix, StringComparison.Ordinal))
            return isOfGroup;
        if (file.Contains(own, StringComparison.Ordinal))
            return snapshots.IsSavingOptional;
        return isOfGroup && !raft.Configuration.IsVoter(raft.Id);
    }
}
