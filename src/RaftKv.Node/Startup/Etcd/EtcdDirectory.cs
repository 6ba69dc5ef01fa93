using RaftKv.Hosting.Disk;
using RaftKv.Storage;

namespace RaftKv.Node.Startup;

/// <summary>
/// Keeps RaftKv and etcd out of each other's data directory. Both take the same flags, so each would overlook the
/// other's files and serve an empty store.
/// </summary>
internal static class EtcdDirectory
{
    /// <summary>The file that keeps etcd out. Backup scripts for etcd copy <c>member</c>, not this.</summary>
    public const string GuardName = "proxy";

    /// <exception cref="UsageException">The directory has the data of etcd.</exception>
    public static void RequireNoDataOfEtcd(string directory)
    {
        var member = Path.Combine(directory, "member");
        // --wal-dir may name the place where etcd keeps its log by default.
        string[] ofEtcd =
        [
            .. new[] { Path.Combine(member, "wal") }
                .Where(log => Directory.Exists(log) && !File.Exists(Path.Combine(log, DataPaths.MarkName))),
            .. new[] { Path.Combine(member, "snap") }.Where(Directory.Exists),
            .. new[] { Path.Combine(directory, "snap", "db") }.Where(File.Exists),
        ];
        if (ofEtcd.Length == 0)
            return;
        var hasOwnData = File.Exists(Path.Combine(directory, LayoutFile.Name)) || DataPaths.HasSegments(directory);
        throw new UsageException(hasOwnData ? AdviceForBoth(directory, ofEtcd) : AdviceForMove(directory));
    }

    /// <summary>Makes etcd refuse a directory. It exits if it cannot open its proxy's directory.</summary>
    public static void KeepEtcdOut(string directory)
    {
        var guard = Path.Combine(directory, GuardName);
        try
        {
            if (Path.Exists(guard))
                PrivateFiles.Restrict(directory, name => name == GuardName);
            else
                PrivateFiles.Replace(guard, "This directory has the data of RaftKv. This file keeps etcd out of it.\n");
        }
        catch (IOException failure) when (DiskFullException.IsCauseOf(failure))
        {
            // A member on a full disk must still start. Its next start tries again.
        }
    }

    private static string[] AdviceForBoth(string directory, string[] ofEtcd) =>
    [
        $"{directory} has two stores, of both RaftKv and etcd. Nothing was changed. If etcd was started here by "
            + "mistake, it began empty, and has only the writes since then. Delete neither store.",
        $"To go on with RaftKv's data, stop etcd, and move {string.Join(" and ", ofEtcd)} out of the directory.",
    ];

    private static string[] AdviceForMove(string directory) =>
    [
        $"{directory} has the data of etcd, which RaftKv cannot open. Nothing was changed. To move it:",
        "1. Stop the clients, and run `etcdctl snapshot save etcd.db` while etcd runs. Then stop etcd.",
        "2. On each member, move the directory away, and run `raftkv snapshot restore etcd.db` with its "
            + "--data-dir, --name, --initial-cluster and --initial-advertise-peer-urls.",
        "3. Start `raftkv etcd` on each member.",
    ];
}
