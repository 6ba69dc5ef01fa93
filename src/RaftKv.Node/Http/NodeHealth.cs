using System.Text;
using System.Text.Json.Nodes;
using RaftKv.Consensus;
using RaftKv.Hosting;
using RaftKv.Platform;
using RaftKv.Server;

namespace RaftKv.Node.Http;

/// <summary>
/// Checks whether a node is alive (its loop responds) and whether it is ready for writes. No check writes to the log.
/// </summary>
internal sealed class NodeHealth
{
    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(20);
    private readonly LocalMachine _machine;
    private readonly HealthCheck[] _alive;
    private readonly HealthCheck[] _ready;

    /// <param name="machine">The node's platform.</param>
    public NodeHealth(LocalMachine machine)
    {
        _machine = machine;
        var disk = new DiskProbe(machine.Platform.Disk);
        _alive = [Check("loop", "the loop has been busy", (_, _) => Task.FromResult<string?>(null))];
        _ready =
        [
            .. _alive,
            Check("disk", "a flush has not ended", (_, _) => disk.RunAsync()),
            Check("linearizable_read", "no majority has confirmed the leader", ReadAsync),
            Check("commit", "an entry of the log has waited for a majority", CommitAsync),
        ];
    }

    /// <summary>The node's server; <see langword="null"/> until the node has read its log.</summary>
    public KvServer? Server { get; set; }

    /// <summary>Checks whether the node is alive.</summary>
    public Task<HttpPage> LiveAsync() => RunAsync(_alive);

    /// <summary>Checks whether the node is ready for writes.</summary>
    public Task<HttpPage> ReadyAsync() => Server is null
        ? Task.FromResult(new HttpPage(503, "[-]start failed: the node is still reading its log\n"))
        : RunAsync(_ready);

    /// <summary>Checks whether the node is ready for writes. Answers like etcd.</summary>
    public async Task<HttpPage> HealthAsync()
    {
        var (status, text, _) = await ReadyAsync();
        var problems = text.Split('\n').Where(line => line.StartsWith("[-]", StringComparison.Ordinal))
            .Select(line => line["[-]".Length..]);
        var answer = new JsonObject
        {
            ["health"] = status == 200 ? "true" : "false",
            ["reason"] = string.Join("; ", problems),
        };
        return new HttpPage(status, answer.ToJsonString() + "\n", "application/json");
    }

    private static async Task<HttpPage> RunAsync(HealthCheck[] checks)
    {
        var answers = await Task.WhenAll(checks.Select(check => check.RunAsync()));
        var text = new StringBuilder();
        foreach (var (check, problem) in checks.Zip(answers))
            text.Append(problem is null ? $"[+]{check.Name} ok\n" : $"[-]{check.Name} failed: {problem}\n");
        return new HttpPage(answers.All(problem => problem is null) ? 200 : 503, text.ToString());
    }

    /// <summary>
    /// An empty linearizable read. It succeeds if a majority follows the leader and this node keeps up.
    /// </summary>
    private static async Task<string?> ReadAsync(KvServer server, NodePlatform platform) =>
        (await server.Replica.ReadAsync()).Status switch
        {
            ReadStatus.Ready => null,
            ReadStatus.Busy => "too many reads are waiting",
            _ => "no leader is known",
        };

    /// <summary>
    /// Waits until the current end of this node's log is committed or was replaced by another leader's entries.
    /// </summary>
    private static async Task<string?> CommitAsync(KvServer server, NodePlatform platform)
    {
        var (replica, raft) = (server.Replica, server.Replica.Raft);
        var last = raft.LastIndex;
        while (raft.CommitIndex < last && raft.LastIndex >= last && !replica.IsStopped)
            await Task.Delay(_pollInterval, platform.Time);
        return replica.IsStopped ? "the node has stopped" : null;
    }

    private HealthCheck Check(string name, string whileWaiting, Func<KvServer, NodePlatform, Task<string?>> ask) =>
        new(name, whileWaiting, () => _machine.RunAsync(platform => ask(Server!, platform)));
}
