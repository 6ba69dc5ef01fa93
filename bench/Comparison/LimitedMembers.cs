using System.Globalization;
using RaftKv.Etcd.Protocol;
using RaftKv.Torture.Processes;

namespace RaftKv.Bench.Comparison;

/// <summary>
/// Three members with their default options, and a fourth that can join. Each has the limit of the heap that it would
/// have in a container. Nothing limits the resident memory, so the caller must compare it.
/// </summary>
/// <param name="program">The program of a node.</param>
/// <param name="limitBytes">The size of each container.</param>
/// <param name="isEtcd">Whether they run <c>raftkv etcd</c> instead of <c>raftkv serve</c>.</param>
internal sealed class LimitedMembers(string program, long limitBytes, bool isEtcd) : IDisposable
{
    public const int Newcomer = 3;

    /// <summary>As in the node's <c>CollectorSettings</c>.</summary>
    private const long BesideHeapBytes = 128L << 20;

    private readonly int[] _ports = ServerGroup.FreePorts(2 * (Newcomer + 1));

    // The number of each running member's process.
    private readonly SortedDictionary<int, int> _running = [];

    public ServerGroup Processes { get; } = new();

    public bool IsEtcd => isEtcd;

    public IEnumerable<int> Running => _running.Keys;

    public string EndpointOf(int member) => $"127.0.0.1:{_ports[2 * member]}";

    public long PeakBytesOf(int member) => Processes.PeakBytesOf(_running[member]);

    /// <summary>The log of a member since its last start.</summary>
    public string[] LogOf(int member) => Processes.LogOf(_running[member]);

    /// <summary>Sums the series of a metric.</summary>
    public async Task<long> MetricAsync(int member, string name)
    {
        using var http = new HttpClient();
        var page = await http.GetStringAsync(new Uri($"http://{EndpointOf(member)}/metrics"));
        var series = page.Split('\n').Where(line => line.StartsWith(name, StringComparison.Ordinal));
        return (long)series.Sum(line => double.Parse(line.Split(' ')[^1], CultureInfo.InvariantCulture));
    }

    public async Task BootstrapAsync()
    {
        // With GCTotalPhysicalMemory instead, the runtime would ignore the lower limit that a small node sets itself.
        var heapBytes = Math.Min(limitBytes / 4 * 3, Math.Max(limitBytes - BesideHeapBytes, limitBytes / 2));
        Environment.SetEnvironmentVariable("DOTNET_GCHeapHardLimit", $"{heapBytes:x}");
        for (var member = 0; member < Newcomer; member++)
        {
            if (!isEtcd)
                await Processes.FinishAsync(program, ["init", .. NodeOptions(member)]);
            Start(member);
        }
    }

    public void Start(int member) =>
        _running[member] = Processes.Start(program, isEtcd ? EtcdCommand(member) : ServeCommand(member));

    public void Kill(int member)
    {
        Processes.KillAndWait(_running[member]);
        _running.Remove(member);
    }

    /// <summary>Adds the fourth member as a voter.</summary>
    public async Task JoinAsync(GrpcClient client)
    {
        if (isEtcd)
        {
            var add = new MemberAddRequest { PeerURLs = { $"http://{PeerOf(Newcomer)}" } };
            await client.CallAsync("/etcdserverpb.Cluster/MemberAdd", add, MemberAddResponse.Parser);
            Start(Newcomer);
            return;
        }

        Start(Newcomer);
        await Processes.FinishAsync(
            program, "client", "member", "add", $"{Newcomer + 1}", PeerOf(Newcomer),
            "--endpoints", PeerOf(0), "--timeout", "300");
    }

    public void Dispose() => Processes.Dispose();

    private static IEnumerable<int> KnownTo(int member) => Enumerable.Range(0, Math.Max(Newcomer, member + 1));

    private string PeerOf(int member) => $"127.0.0.1:{_ports[(2 * member) + 1]}";

    private string DataOf(int member) => Path.Combine(Processes.Directory, $"data{member}");

    private string[] NodeOptions(int member) =>
    [
        "--id", $"{member + 1}", "--data-directory", DataOf(member),
        .. KnownTo(member).SelectMany(each => new[] { "--member", $"{each + 1}={PeerOf(each)}" }),
    ];

    private string[] ServeCommand(int member) =>
    [
        "serve", "--etcd-port", $"{_ports[2 * member]}", .. NodeOptions(member),
        .. member == Newcomer ? ["--join"] : Array.Empty<string>(),
    ];

    private string[] EtcdCommand(int member) =>
    [
        "etcd", "--name", $"n{member}", "--data-dir", DataOf(member),
        "--listen-peer-urls", $"http://{PeerOf(member)}",
        "--initial-advertise-peer-urls", $"http://{PeerOf(member)}",
        "--listen-client-urls", $"http://{EndpointOf(member)}",
        "--advertise-client-urls", $"http://{EndpointOf(member)}",
        "--initial-cluster", string.Join(',', KnownTo(member).Select(each => $"n{each}=http://{PeerOf(each)}")),
        "--initial-cluster-state", member == Newcomer ? "existing" : "new",
    ];
}
