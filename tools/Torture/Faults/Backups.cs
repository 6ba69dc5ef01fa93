using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Hosting.Disk;
using RaftKv.Server;

namespace RaftKv.Torture.Faults;

/// <summary>
/// Backs up the cluster from any node while others do harm to it, restores another cluster from the backup, and looks
/// there for every value of the earlier rounds.
/// </summary>
/// <param name="cluster">The cluster.</param>
/// <param name="log">Receives the events.</param>
/// <param name="directory">Where the backup goes. The next one replaces it.</param>
/// <param name="values">The values of the earlier rounds. Nobody changes them any more.</param>
internal sealed class Backups(
    TestedCluster cluster, EventLog log, string directory, IReadOnlyDictionary<string, string?> values) : IFault
{
    private const string Name = "torture.backup";
    private readonly PlainFiles _disk = new(directory, isReadOnly: false);

    public async Task InjectAsync(Random random)
    {
        var nodes = cluster.Nodes;
        var node = nodes[random.Next(nodes.Count)];
        try
        {
            await using var clerk = RaftKvClient.Connect(node.Address);
            var (snapshot, bytes) = await ClusterBackup.SaveAsync(
                clerk.ReadSnapshotAsync(node.Address), GroupId.First, _disk, Name);
            log.Say("backup", $"{bytes} bytes from n{node.Id}, up to entry {snapshot.Index}");
        }
        catch (ClerkException failure)
        {
            log.Say("backup", $"none from n{node.Id}: {failure.Message}");
            return;
        }

        log.Count("backup restored");
        using var restored = await cluster.RestoreAsync(Path.Combine(directory, Name));
        await restored.CheckValuesAsync("restored", values);
        await restored.DeleteAsync();
    }
}
