using RaftKv.Server;
using RaftKv.Storage;

namespace RaftKv.Sim.Cluster;

/// <summary>
/// An unfinished snapshot that a node can do without: one for a backup, a peer's repair or a defragmentation, or one
/// that a learner receives. So it can with a spill.
/// </summary>
internal static class OptionalSnapshot
{
    public static bool Is(string file, Machine machine) =>
        KnownCluster.ServersOf(machine).Concat(machine.SideServers()).Any(server => CanDoWithout(server, file));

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
            return snapshots.State is SaveState.Measuring or SaveState.Optional;
        return isOfGroup && !raft.Configuration.IsVoter(raft.Id);
    }
}
