using RaftKv.Client;

namespace RaftKv.Sim.Visitor;

/// <summary>Backs up the cluster with the command line, and restores the backup as a node in this process.</summary>
internal static class BackupVisit
{
    private const string Folder = "/data/backups";
    private const string Address = "127.0.0.1:7100";
    private const string Node = $"--id 1 --member 1={Address} --data-directory /data/restored --segment-bytes 16384";
    private const long RevisionBump = 1_000_000_000_000;

    /// <summary>With two shards, each has some of these.</summary>
    private static readonly string[] _keys = ["saved/a", "saved/b", "saved/c", "saved/d", "saved/e"];

    public static async Task RunAsync(VisitedCluster cluster, Clerk clerk)
    {
        Directory.CreateDirectory(Folder);
        await SaveAsync(cluster, $"{Folder}/raftkv-19700101T000000Z.backup");
        foreach (var key in _keys)
            await clerk.PutAsync(key, key);
        var output = await SaveAsync(cluster, $"{Folder} --keep 1");
        var files = Directory.GetFiles(Folder);
        // If a fault has hidden the cluster's life from a backup, the command must say that the file stays.
        Promise.Require(
            files.Length == 1 || output.Contains(" stays, ", StringComparison.Ordinal),
            $"`snapshot save --keep 1` leaves {string.Join(", ", files)}");
        await CommandLine.RunAsync($"snapshot verify {files[0]}");
        // The restored node has no certificates, by which the users would be known.
        await CommandLine.RunAsync($"snapshot restore {files[0]} {Node}{(cluster.HasTls ? " --disable-auth" : "")}");
        await RequireKeysAsync(RevisionBump);
        await CommandLine.RunAsync($"recover --accept-data-loss {Node}");
        await RequireKeysAsync(2 * RevisionBump);
    }

    /// <returns>What the command has printed.</returns>
    private static async Task<string> SaveAsync(VisitedCluster cluster, string target)
    {
        var command = $"snapshot save {target} --timeout 3 {cluster.ClientFlags}";
        var output = "";
        await Promise.EventuallyAsync("snapshot save", async _ =>
        {
            (var code, output) = await CommandLine.TryAsync(command);
            return code == 0 ? null : output;
        });
        return output;
    }

    private static async Task RequireKeysAsync(long leastRevision)
    {
        using var stop = new CancellationTokenSource();
        var serving = CommandLine.TryAsync($"serve {Node} --log-level Error", stop.Token);
        await using (var clerk = RaftKvClient.Connect(Address))
        {
            foreach (var key in _keys)
            {
                Promise.Require(await clerk.GetStringAsync(key) == key, $"the new cluster lacks the key {key}");
                var revision = await clerk.PutAsync(key, key);
                Promise.Require(revision > leastRevision, $"the new cluster is only at revision {revision}");
            }
        }

        await stop.CancelAsync();
        var (code, output) = await serving;
        Promise.Require(code == 0, $"the node of the new cluster ends with exit code {code}: {output}");
    }
}
