using System.Globalization;
using RaftKv.Consensus;
using RaftKv.Maintenance;
using RaftKv.Server;

namespace RaftKv.Node.Commands;

/// <summary>The remarks below the table of <c>client status</c>. They say what no column shows.</summary>
internal static class StatusRemarks
{
    /// <summary>All remarks about a server and, if it leads, about its followers.</summary>
    public static IEnumerable<string> Of(ServerStatus server, bool hasShards = false)
    {
        var name = server.Id.Name;
        var isLeader = server.Role == Role.Leader;
        if (server.IsStarting)
            yield return $"{name}: is starting; has read "
                + $"{Progress(server.StartBytesRead, server.StartBytes)} of its data";
        if (ClusterStatus.HasStuckDisk(server))
            yield return $"{name}: the disk is hanging; a write has been waiting for {Seconds(server.DiskDelay)} s";
        if (server.Disk is { } disk)
            yield return $"{name}: {Space("the disk", disk)}";
        if (server.LogDisk is { } logDisk)
            yield return $"{name}: {Space("the disk of the log", logDisk)}";
        // Followers hold the same state, and the leader's quota is in force. But each node has other shards.
        if ((isLeader || hasShards) && server.MaxStoreBytes != 0)
            yield return $"{name}: {Quota(server, hasShards)}";
        if (isLeader && server.ClassVersion > 0)
            yield return $"{name}: version {server.ClassVersion} of {server.ClassName} is in force";
        foreach (var follower in server.Followers.Where(follower => follower.SnapshotBytes > 0))
            yield return $"{follower.Id.Name}: is receiving a snapshot, "
                + Progress(follower.SnapshotBytesReceived, follower.SnapshotBytes);
        foreach (var follower in server.Followers.Where(follower => follower.RepeatsSnapshots))
            yield return $"{follower.Id.Name}: needs snapshot after snapshot, and does not catch up; it is slower than "
                + "the clients' writes, or the leader's disk has no room to keep them";
        foreach (var follower in server.Followers.Where(follower => follower.Condition == MemberCondition.Stuck))
            yield return $"{follower.Id.Name}: answers the leader, but stores nothing, so it counts as down";
        foreach (var text in server.ConditionRemarks.Concat(server.Faults).Concat(server.Warnings))
            yield return $"{name}: {text}";
        foreach (var follower in server.Followers.Where(follower => follower.HasLostData))
            yield return $"{follower.Id.Name}: {ReplicaNotices.LostData}";
        foreach (var follower in server.Followers.Where(follower => follower.Refusal is not null))
            yield return $"{follower.Id.Name}: refuses the leader: {follower.Refusal}";
        foreach (var refused in server.Refused)
            yield return $"{refused.Id.Name} at {refused.Address}: is refused: {refused.Reason}";
        if (isLeader && server.MaxSessions != 0 && server.Sessions >= 0.9 * server.MaxSessions)
            yield return $"{name}: {server.Sessions} of {server.MaxSessions} client sessions are open; "
                + "new clients take the place of idle ones";
    }

    private static string Quota(ServerStatus server, bool hasShards)
    {
        var percent = 100 * server.StoreBytes / server.MaxStoreBytes;
        var (subject, remedy) = hasShards
            ? ("its shards take", "; delete keys, add a node, or raise MaxStoreMegabytes")
            : ("the store takes", "; delete keys, or raise MaxStoreMegabytes (--quota-backend-bytes) on every node");
        var advice = percent < 80 || server.IsShortOfMemory ? "" : remedy;
        // One unit is at most a percent of the quota, so that the sizes agree with the percentage.
        var (unit, name) = server.MaxStoreBytes switch
        {
            >= 100 << 20 => (1 << 20, "MiB"),
            >= 100 << 10 => (1 << 10, "KiB"),
            _ => (1, "bytes"),
        };
        return $"{subject} {server.StoreBytes / unit} of {server.MaxStoreBytes / unit} {name} "
            + $"({percent} % of the quota){advice}";
    }

    private static string Space(string subject, DiskSpace disk)
    {
        var figures = $"{subject} has {DiskSpace.Text(disk.FreeBytes)} free; the node needs "
            + $"{DiskSpace.Text(disk.NeededBytes)}, and can reclaim {DiskSpace.Text(disk.ReclaimableBytes)}";
        var isTight = disk.FreeBytes + disk.ReclaimableBytes < 2 * disk.NeededBytes;
        return isTight ? $"{figures}; enlarge the disk, or delete keys" : figures;
    }

    private static string Seconds(TimeSpan time) => time.TotalSeconds.ToString("F1", CultureInfo.InvariantCulture);

    /// <summary>Formats progress, such as "41 of 120 MB".</summary>
    private static string Progress(long done, long total)
    {
        var (unit, name) = total >= 1_000_000 ? (1_000_000, "MB") : (1_000, "kB");
        return string.Create(CultureInfo.InvariantCulture, $"{done / unit} of {(total + unit - 1) / unit} {name}");
    }
}
