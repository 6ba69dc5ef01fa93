using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Node.Startup;
using Xunit;

namespace RaftKv.Rigs;

/// <summary>
/// Three nodes, each in its own process, with data in a temporary directory. Two more nodes can join.
/// </summary>
/// <param name="electionTimeoutMs">The nodes' election time-out.</param>
/// <param name="canFaultDisks">
/// True to enable <see cref="DiskFaults"/>. Use it in a test with <c>[DiskFaultFact]</c> only.
/// </param>
/// <param name="hasPages">True if the nodes serve HTTP pages; see <see cref="Page"/>.</param>
internal sealed partial class NodeProcesses(
    int electionTimeoutMs = 300, bool canFaultDisks = false, bool hasPages = false) : IDisposable
{
    private const int Count = 3;
    private readonly TemporaryDirectory _directory = new();
    private readonly int _firstPort = LoopbackPorts.First(Count + 2);
    private readonly int _firstHttpPort = hasPages ? LoopbackPorts.First(Count + 2) : 0;
    private readonly NodeProcess?[] _running = new NodeProcess?[Count + 3];
    private readonly Dictionary<int, DiskFaultLibrary> _diskFaults = [];
    private readonly List<string> _log = [];

    public string Endpoints => string.Join(',', Enumerable.Range(1, Count).Select(Address));

    public static IEnumerable<int> Ids => Enumerable.Range(1, Count);

    /// <summary>The output of the nodes, for the message of a failed test.</summary>
    public string Log
    {
        get
        {
            lock (_log)
                return string.Join('\n', _log);
        }
    }

    /// <summary>The disk faults of a node. They stay after a restart. The node must have been started once.</summary>
    public DiskFaultLibrary DiskFaults(int id) => _diskFaults[id];

    public void Start(int id)
    {
        var options = new NodeOptions
        {
            Id = id,
            Members = (id > Count ? [id] : Ids).ToDictionary(member => $"{member}", Address),
            DataDirectory = DataDirectory(id),
            ElectionTimeoutMs = electionTimeoutMs,
            HttpPort = hasPages ? _firstHttpPort + id - 1 : 0,
            SnapshotEveryEntries = 1000,
            SegmentBytes = 1024 * 1024,
        };
        var joins = id > Count;
        if (!joins && !Directory.Exists(options.DataDirectory))
            NodeHost.InitAsync(options).GetAwaiter().GetResult();
        var file = ConfigFile(id);
        File.WriteAllText(file, NodeOptionsLoader.ToJson(options));
        if (canFaultDisks && !_diskFaults.ContainsKey(id))
            _diskFaults[id] = new DiskFaultLibrary(options.DataDirectory);
        _running[id] = NodeProcess.Start(file, line =>
        {
            lock (_log)
                _log.Add($"node{id} | {line}");
        }, joins, _diskFaults.GetValueOrDefault(id)?.Variables);
    }

    /// <summary>Creates a Clerk with time-outs for a busy machine.</summary>
    public Clerk Connect() => RaftKvClient.Connect(RaftKvClient.Options(Endpoints) with
    {
        OperationTimeout = TimeSpan.FromMinutes(3),
    });

    /// <summary>Asks a running node for its status. That call has only one attempt, so it gets a long one.</summary>
    public async Task<ServerStatus> StatusAsync(int id)
    {
        await using var clerk = RaftKvClient.Connect(RaftKvClient.Options(Endpoints) with
        {
            AttemptTimeout = TimeSpan.FromSeconds(30),
        });
        return await clerk.GetStatusAsync(Address(id));
    }

    /// <summary>Waits until all founders have started. A write needs only two of them.</summary>
    public Task AllServeAsync() => Eventually.HoldsAsync(
        "all nodes serve", () => Ids.All(id => Log.Contains($"serves at {Address(id)}", StringComparison.Ordinal)));

    public void StartAll()
    {
        foreach (var id in Ids)
            Start(id);
    }

    public async Task KillAsync(int id)
    {
        var process = _running[id]!;
        _running[id] = null;
        Process.GetProcessById(process.Id).Kill();
        Assert.StartsWith("was killed", await process.WaitAsync(), StringComparison.Ordinal);
        process.Dispose();
    }

    /// <summary>Waits until a node ends by itself.</summary>
    /// <returns>The exit code or the signal, as text.</returns>
    public async Task<string> EndAsync(int id)
    {
        var end = await _running[id]!.WaitAsync();
        _running[id]!.Dispose();
        _running[id] = null;
        return end;
    }

    /// <summary>The file with a node's options.</summary>
    public string ConfigFile(int id) => _directory.File($"node{id}.json");

    /// <summary>The directory with a node's log and snapshots.</summary>
    public string DataDirectory(int id) => _directory.File($"node{id}");

    /// <summary>Deletes the data of a stopped node, like a lost disk.</summary>
    public void DestroyData(int id) => Directory.Delete(DataDirectory(id), recursive: true);

    /// <summary>Waits for a leader in <paramref name="minTerm"/> or later, and returns its id and term.</summary>
    public async Task<(int Id, long Term)> LeaderAsync(long minTerm = 1)
    {
        (int Id, long Term) leader = default;
        await Eventually.HoldsAsync($"there is a leader in term {minTerm}", () =>
        {
            leader = Leaders().Where(found => _running[found.Id] is not null && found.Term >= minTerm)
                .OrderBy(found => found.Term).LastOrDefault();
            return leader.Id > 0;
        });
        return leader;
    }

    /// <summary>Waits until a node has become the leader in <paramref name="minTerm"/> or later.</summary>
    public Task LeadsAsync(int id, long minTerm) => Eventually.HoldsAsync(
        $"n{id} leads in term {minTerm} or later",
        () => Leaders().Any(leader => leader.Id == id && leader.Term >= minTerm));

    public void Dispose()
    {
        foreach (var process in _running)
            process?.Dispose();
        foreach (var faults in _diskFaults.Values)
            faults.Dispose();
        _directory.Dispose();
    }

    public int ProcessId(int id) => _running[id]!.Id;

    /// <summary>The URL of a page of a node.</summary>
    public Uri Page(int id, string name) => new($"http://127.0.0.1:{_firstHttpPort + id - 1}/{name}");

    public string Address(int id) => $"127.0.0.1:{_firstPort + id - 1}";

    private IEnumerable<(int Id, long Term)> Leaders() =>
        LeaderMessage().Matches(Log).Select(match => (Number(match, 1), (long)Number(match, 2)));

    private static int Number(Match match, int group) =>
        int.Parse(match.Groups[group].ValueSpan, CultureInfo.InvariantCulture);

    [GeneratedRegex(@"n(\d+) is Leader in term (\d+)")]
    private static partial Regex LeaderMessage();
}
