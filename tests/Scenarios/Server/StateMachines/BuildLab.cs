using System.Text;
using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using RaftKv.Storage;

namespace RaftKv.Scenarios.Server.StateMachines;

/// <summary>Nodes on the loop of a test, each with its own build of a <see cref="GatedText"/>.</summary>
internal sealed class BuildLab(Rig rig, int count = 3)
{
    private const int EntriesPerSnapshot = 20;

    public static readonly TimeSpan Long = TimeSpan.FromSeconds(5);

    private readonly SortedDictionary<int, Running> _running = [];

    public Func<ReplicaOptions, ReplicaOptions> Configure { get; set; } = options => options;

    public IEnumerable<Running> All => _running.Values;

    public Running Leader => All.Single(each => each.Replica.Raft.Role == Role.Leader);

    public Running this[int id] => _running[id];

    public static ReplicaOptions WithFrequentSnapshots(ReplicaOptions options) =>
        options with { SnapshotEveryEntries = EntriesPerSnapshot, SnapshotLogPercent = 0, TrailingEntries = 0 };

    /// <summary>Starts all nodes, and makes node 1 the leader.</summary>
    public async Task FoundAsync(Func<int, GatedText>? build = null)
    {
        for (var id = 1; id <= count; id++)
            await StartAsync(id, build?.Invoke(id));
        await rig.SleepAsync(Long);
        await Leader.Replica.TransferAsync(new NodeId(1));
        await rig.SleepAsync(Long);
    }

    public Subdirectory DiskOf(int id) => new(rig.Platform.Disk, $"n{id}", () => Task.CompletedTask);

    /// <summary>Starts a founder, or a node with a higher id that waits to be added.</summary>
    public async Task<Running> StartAsync(int id, GatedText? machine = null)
    {
        var node = new RaftNode(
            new()
            {
                ClusterId = SimCluster.ClusterId,
                Id = new NodeId(id),
                Address = $"host:{id}",
                Storage = new() { SegmentBytes = 256 * 1024 },
            },
            rig.Platform with { Disk = DiskOf(id) });
        var founders = Enumerable.Range(1, count)
            .Select(each => new Member(new(each), $"host:{each}", MemberRole.Voter));
        var options = new ReplicaOptions
        {
            Raft = new() { Id = new NodeId(id) },
            FirstStart = id > count ? FirstStart.Joins : FirstStart.Founds(new Configuration(founders)),
        };
        machine ??= new GatedText();
        try
        {
            var replica = await node.StartGroupAsync(GroupId.First, Configure(options), machine);
            return _running[id] = new Running(node, replica, machine);
        }
        catch
        {
            node.Dispose();
            throw;
        }
    }

    public async Task WritePastSnapshotAsync(int id)
    {
        for (var written = 0; written < 2 * EntriesPerSnapshot; written++)
            await this[id].SubmitAsync("x");
        await rig.SleepAsync(Long);
    }

    public async Task StopAsync(int id)
    {
        _running.Remove(id, out var running);
        running!.Node.Dispose();
        await rig.SleepAsync(Rig.Ms(1));
    }

    internal sealed record Running(RaftNode Node, Replica<string> Replica, GatedText Machine)
    {
        public ServerStatus Status => AdministrationService.StatusOf(Node, Replica);

        public Task<ProposalOutcome<string>> SubmitAsync(string text, TimeSpan? timeout = null) =>
            Replica.SubmitAsync(Encoding.UTF8.GetBytes(text), timeout);

        public Task<ProposalOutcome<string>> ProposeAsync(string text) =>
            Replica.ProposeAsync(Encoding.UTF8.GetBytes(text));
    }
}
