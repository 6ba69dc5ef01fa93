using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Fixtures.Processes;
using RaftKv.Maintenance;
using RaftKv.Node.Startup;

namespace RaftKv.Torture;

/// <summary>The nodes that should run, whatever is done to them meanwhile.</summary>
/// <param name="directory">For the files of all nodes.</param>
/// <param name="electionTimeoutMs">The nodes' election time-out.</param>
/// <param name="olderBuild">
/// The folder of the build that the first members run until they are upgraded; <see langword="null"/>: today's.
/// </param>
/// <param name="log">Receives the events.</param>
internal sealed class TestedCluster(string directory, int electionTimeoutMs, string? olderBuild, EventLog log)
    : IDisposable
{
    private const int Founders = 3;
    private readonly List<TestedNode> _nodes = [];
    private int _lastId;

    /// <summary>Whether leaders answer reads by their lease.</summary>
    public bool LeaseReads { get; init; }

    /// <summary>The members.</summary>
    public IReadOnlyList<TestedNode> Nodes
    {
        get
        {
            lock (_nodes)
                return [.. _nodes];
        }
    }

    /// <summary>Their addresses.</summary>
    public string Endpoints => string.Join(',', Nodes.Select(node => node.Address));

    /// <summary>A Clerk for one task.</summary>
    public Clerk Connect(TimeSpan patience) => RaftKvClient.Connect(
        RaftKvClient.Options(Endpoints) with { OperationTimeout = patience });

    /// <summary>Whether the first members run an older build.</summary>
    public bool HasOlderBuild => olderBuild is not null;

    /// <summary>Whether the members are on their way back to the older build.</summary>
    public bool IsRollingBack { get; set; }

    private string? WantedBuild => IsRollingBack ? olderBuild : null;

    /// <summary>Whether the upgrade, or the rollback, has not reached a node yet.</summary>
    public bool NeedsOtherBuild(TestedNode node) => node.IsOld != IsRollingBack;

    /// <summary>Upgrades a stopped node, or rolls it back.</summary>
    public void ChangeBuild(TestedNode node)
    {
        log.Count(IsRollingBack ? "rollback" : "upgrade");
        log.Say($"n{node.Id}", $"runs {(IsRollingBack ? "the older" : "today's")} build from now on");
        node.Install(WantedBuild);
    }

    /// <summary>Whether the cluster is upgraded from a release that has the etcd API, and serves that API.</summary>
    public bool ServesEtcd { get; } =
        olderBuild is not null && File.Exists(Path.Combine(olderBuild, "RaftKv.Etcd.dll"));

    /// <summary>Founds the cluster and starts it. A cluster that was there before is deleted.</summary>
    /// <param name="backup">What the cluster begins with; <see langword="null"/>: nothing.</param>
    public async Task FoundAsync(string? backup = null)
    {
        await DeleteAsync();
        IsRollingBack = false;
        var ids = Enumerable.Range(_lastId + 1, Founders).ToArray();
        var addresses = ids.ToDictionary(id => $"{id}", _ => NewAddress());
        foreach (var id in ids)
        {
            var node = Add(Options(id, addresses), joins: false, olderBuild);
            await node.InitAsync(backup);
            node.Start();
        }
    }

    /// <summary>Ends all nodes and deletes their data.</summary>
    public async Task DeleteAsync()
    {
        foreach (var node in Nodes)
            await DropAsync(node);
    }

    /// <summary>Founds another cluster from a backup and starts it.</summary>
    public async Task<TestedCluster> RestoreAsync(string backup)
    {
        // Other ids than those of this cluster, so that the events say which node is meant.
        var restored = new TestedCluster(directory, electionTimeoutMs, olderBuild: null, log) { _lastId = 900 };
        await restored.FoundAsync(backup);
        return restored;
    }

    /// <summary>Reads values that nobody has changed since.</summary>
    public async Task CheckValuesAsync(string who, IReadOnlyDictionary<string, string?> values)
    {
        await using var clerk = Connect(TimeSpan.FromMinutes(3));
        var right = 0;
        foreach (var (key, value) in values)
        {
            if (await clerk.GetStringAsync(key) is var now && now != value)
                log.Fail(who, $"{key} was '{value}' at the end of its round and is '{now}' now");
            else
                right++;
        }

        log.Say(who, $"{right} of {values.Count} values of earlier rounds are right");
    }

    /// <summary>Waits until all members have applied the same entry, and compares the hashes of their states.</summary>
    /// <exception cref="TimeoutException">A member does not catch up.</exception>
    public async Task CheckStatesAsync()
    {
        await using var clerk = Connect(TimeSpan.FromMinutes(1));
        var (nodes, seen) = (Nodes, new HashSet<(int Id, StateHash State)>());
        await Eventually.HoldsAsync("all members have applied the same entry", async () =>
        {
            var latest = new HashSet<LogIndex?>();
            foreach (var node in nodes)
            {
                var hashes = (await clerk.GetStatusAsync(node.Address)).Hashes;
                seen.UnionWith(hashes.Select(state => (node.Id, state)));
                latest.Add(hashes.Count > 0 ? hashes[^1].Index : null);
            }

            return latest.Count == 1 && !latest.Contains(null);
        });
        var entries = seen.GroupBy(each => each.State.Index).Where(states => states.Count() > 1).ToList();
        if (entries.Find(states => states.DistinctBy(each => each.State.Hash).Count() > 1) is { } odd)
            log.Fail("states", $"differ after entry {odd.Key}: {string.Join(", ", odd)}");
        else
            log.Say("states", $"equal after {entries.Count} entries; {nodes.Count(node => node.IsOld)} nodes are old");
    }

    /// <summary>Starts a new node and makes it a voter.</summary>
    public async Task AddAsync()
    {
        var id = _lastId + 1;
        var node = Add(Options(id, new() { [$"{id}"] = NewAddress() }), joins: true, WantedBuild);
        node.Start();
        node.IsTaken = false;
        await using var clerk = Connect(TimeSpan.FromMinutes(1));
        try
        {
            await ChangeAsync(clerk, new MemberChange(MemberChangeKind.AddLearner, new NodeId(id), node.Address));
            await ChangeAsync(clerk, new MemberChange(MemberChangeKind.Promote, new NodeId(id)));
        }
        catch (ClerkException)
        {
            if (!await IsMemberAsync(node))
                await DropAsync(node);
            throw;
        }
    }

    /// <summary>Removes a node from the cluster, then ends it.</summary>
    public async Task RemoveAsync(TestedNode node)
    {
        await using var clerk = Connect(TimeSpan.FromMinutes(1));
        try
        {
            await ChangeAsync(clerk, new MemberChange(MemberChangeKind.Remove, new NodeId(node.Id)));
        }
        catch (ClerkException)
        {
            if (await IsMemberAsync(node))
                throw;
        }

        await DropAsync(node);
    }

    /// <summary>The node that leads; <see langword="null"/> when nobody says so.</summary>
    public async Task<TestedNode?> LeaderAsync()
    {
        await using var clerk = Connect(TimeSpan.FromSeconds(5));
        try
        {
            var members = await clerk.GetMembersAsync();
            return Nodes.FirstOrDefault(node => node.Id == members.Leader.Value);
        }
        catch (ClerkException)
        {
            return null;
        }
    }

    /// <summary>The index of the last entry that a node has applied; <see langword="null"/>: it does not say.</summary>
    public async Task<long?> AppliedAsync(TestedNode node)
    {
        await using var clerk = Connect(TimeSpan.FromSeconds(5));
        try
        {
            return (await clerk.GetStatusAsync(node.Address)).Applied.Value;
        }
        catch (ClerkException)
        {
            return null;
        }
    }

    /// <summary>A node that no other fault has at the moment, for this one alone.</summary>
    public TestedNode? Take(Random random, TestedNode? preferred = null)
    {
        lock (_nodes)
        {
            var free = _nodes.Where(node => !node.IsTaken).ToArray();
            var node = preferred is { IsTaken: false } ? preferred
                : free.Length > 0 ? free[random.Next(free.Length)]
                : null;
            if (node is not null)
                node.IsTaken = true;
            return node;
        }
    }

    /// <summary>Starts what was ended and waits until every node answers and follows or leads.</summary>
    /// <exception cref="TimeoutException">One does not.</exception>
    public async Task HealAsync()
    {
        foreach (var node in Nodes)
        {
            node.Disk?.Set();
            node.Start();
            node.IsTaken = false;
        }

        foreach (var node in Nodes)
            await Eventually.HoldsAsync($"n{node.Id} answers and knows the leader", () => IsHealthyAsync(node));
    }

    public void Dispose()
    {
        foreach (var node in Nodes)
            node.Dispose();
    }

    private async Task<bool> IsHealthyAsync(TestedNode node)
    {
        await using var clerk = Connect(TimeSpan.FromSeconds(5));
        try
        {
            return (await clerk.GetStatusAsync(node.Address)).Leader != NodeId.None;
        }
        catch (ClerkException)
        {
            await Task.Delay(200);
            return false;
        }
    }

    private static async Task ChangeAsync(Clerk clerk, MemberChange change) =>
        await SettledChange.MakeAsync(clerk, change, force: false, CancellationToken.None);

    private async Task<bool> IsMemberAsync(TestedNode node)
    {
        await using var clerk = Connect(TimeSpan.FromMinutes(3));
        return (await clerk.GetMembersAsync()).Configuration.Find(new NodeId(node.Id)) is not null;
    }

    private async Task DropAsync(TestedNode node)
    {
        lock (_nodes)
            _nodes.Remove(node);
        await node.KillAsync();
        node.Dispose();
        Directory.Delete(DataDirectory(node.Id), recursive: true);
    }

    private TestedNode Add(NodeOptions options, bool joins, string? olderBuild)
    {
        // Faults run while a node joins. One that took the node before its start would start a second process.
        var node = new TestedNode(directory, options, joins, olderBuild, log) { IsTaken = joins };
        lock (_nodes)
            _nodes.Add(node);
        _lastId = options.Id;
        return node;
    }

    private NodeOptions Options(int id, Dictionary<string, string> addresses) => new()
    {
        Id = id,
        Members = addresses,
        DataDirectory = DataDirectory(id),
        ElectionTimeoutMs = electionTimeoutMs,
        HeartbeatIntervalMs = electionTimeoutMs / 4,
        LeaseReads = LeaseReads,
        EtcdPort = ServesEtcd ? LoopbackPorts.First(1) : 0,
        SegmentBytes = 1024 * 1024,
        SnapshotEveryEntries = 1000,
    };

    private string DataDirectory(int id) => Path.Combine(directory, $"data{id}");

    private static string NewAddress() => $"127.0.0.1:{LoopbackPorts.First(1)}";
}
