using System.Globalization;
using RaftKv.Consensus;
using RaftKv.Maintenance;
using RaftKv.Server;

namespace RaftKv.Node.Commands;

/// <summary>
/// The remarks below the table of <c>client status</c>: what an operator should know but no column shows. To add a
/// remark, write a method for it and add the method to the list.
/// </summary>
internal static class StatusRemarks
{
    private static readonly Func<ServerStatus, IEnumerable<string>>[] _remarks =
        [Start, Disk, Quota, SnapshotsInProgress, Health, LostData, Refusals, RefusedServers, ManySessions];

    /// <summary>All remarks about a server and, if it leads, about its followers.</summary>
    public static IEnumerable<string> Of(ServerStatus server) => _remarks.SelectMany(remark => remark(server));

    private static IEnumerable<string> Start(ServerStatus server) => !server.IsStarting ? [] :
        [$"{server.Id.Name}: is starting; has read {Progress(server.StartBytesRead, server.StartBytes)} of its data"];

    // Followers hold the same state, and the leader's quota is in force.
    private static IEnumerable<string> Quota(ServerStatus server)
    {
        if (server.Role != Role.Leader || server.MaxStoreBytes == 0)
            yield break;
        var percent = 100 * server.StoreBytes / server.MaxStoreBytes;
        var advice = percent < 80 || server.IsShortOfMemory
            ? ""
            : "; delete keys, or raise MaxStoreMegabytes (--quota-backend-bytes) on every node";
        var (unit, name) = server.MaxStoreBytes >= 1 << 20 ? (1 << 20, "MiB") : (1 << 10, "KiB");
        yield return string.Create(
            CultureInfo.InvariantCulture,
            $"{server.Id.Name}: the store takes {server.StoreBytes / unit} of {server.MaxStoreBytes / unit} {name} "
            + $"({percent} % of the quota){advice}");
    }

    private static IEnumerable<string> Disk(ServerStatus server) => !ClusterStatus.HasStuckDisk(server) ? [] :
    [
        string.Create(
            CultureInfo.InvariantCulture,
            $"{server.Id.Name}: the disk is hanging; a write has been waiting for "
            + $"{server.DiskDelay.TotalSeconds:F1} s"),
    ];

    private static IEnumerable<string> SnapshotsInProgress(ServerStatus server) =>
        from follower in server.Followers
        where follower.SnapshotBytes > 0
        select $"{follower.Id.Name}: is receiving a snapshot, "
            + Progress(follower.SnapshotBytesReceived, follower.SnapshotBytes);

    private static IEnumerable<string> Health(ServerStatus server) =>
        server.Faults.Concat(server.Warnings).Select(text => $"{server.Id.Name}: {text}");

    private static IEnumerable<string> LostData(ServerStatus server) =>
        from follower in server.Followers
        where follower.HasLostData
        select $"{follower.Id.Name}: {ReplicaHealth.LostData}";

    private static IEnumerable<string> Refusals(ServerStatus server) =>
        from follower in server.Followers
        where follower.Refusal is not null
        select $"{follower.Id.Name}: refuses the leader: {follower.Refusal}";

    private static IEnumerable<string> RefusedServers(ServerStatus server) =>
        server.Refused.Select(refused => $"{refused.Id.Name} at {refused.Address}: is refused: {refused.Reason}");

    private static IEnumerable<string> ManySessions(ServerStatus server) =>
        server.Role != Role.Leader || server.Sessions < 0.9 * server.MaxSessions || server.MaxSessions == 0 ? [] :
        [
            string.Create(
                CultureInfo.InvariantCulture,
                $"{server.Id.Name}: {server.Sessions} of {server.MaxSessions} client sessions are open; ")
            + "new clients take the place of idle ones",
        ];

    /// <summary>Formats progress, such as "41 of 120 MB".</summary>
    private static string Progress(long done, long total)
    {
        var (unit, name) = total >= 1_000_000 ? (1_000_000, "MB") : (1_000, "kB");
        return string.Create(CultureInfo.InvariantCulture, $"{done / unit} of {(total + unit - 1) / unit} {name}");
    }
}
