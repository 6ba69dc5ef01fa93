using RaftKv.Etcd.Protocol;
using RaftKv.Fixtures.Processes;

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

    public LoopbackCluster Processes { get; } = new(Newcomer + 1);

    public bool IsEtcd => isEtcd;

    public IEnumerable<int> Running => Enumerable.Range(0, Members.Length).Where(member => Members[member].IsStarted);

    private LoopbackMember[] Members => Processes.Members;

    public string EndpointOf(int member) => Members[member].ClientAddress;

    public long PeakBytesOf(int member) => Members[member].Process.PeakResidentBytes;

    /// <summary>The log of a member since its last start.</summary>
    public string[] LogOf(int member) => Members[member].Process.Lines;

    /// <summary>Sums the series of a metric.</summary>
    public async Task<long> MetricAsync(int member, string name)
    {
        var metrics = await Members[member].ReadMetricsAsync();
        var series = metrics.Where(each => each.Series.StartsWith(name, StringComparison.Ordinal));
        return (long)series.Sum(each => each.Value);
    }

    public async Task BootstrapAsync()
    {
        // With GCTotalPhysicalMemory instead, the runtime would ignore the lower limit that a small node sets itself.
        var heapBytes = Math.Min(limitBytes / 4 * 3, Math.Max(limitBytes - BesideHeapBytes, limitBytes / 2));
        Environment.SetEnvironmentVariable("DOTNET_GCHeapHardLimit", $"{heapBytes:x}");
        for (var member = 0; member < Newcomer; member++)
        {
            if (!isEtcd)
                await ChildProcess.RunAsync([program, "init", .. Members[member].NodeFlags(KnownTo(member))]);
            Start(member);
        }
    }

    public void Start(int member) => Members[member].Start(isEtcd ? EtcdCommand(member) : ServeCommand(member));

    public void Kill(int member) => Members[member].Kill();

    /// <summary>Adds the fourth member as a voter.</summary>
    public async Task JoinAsync(GrpcClient client)
    {
        if (isEtcd)
        {
            var add = new MemberAddRequest { PeerURLs = { Members[Newcomer].PeerUrl } };
            await client.CallAsync("/etcdserverpb.Cluster/MemberAdd", add, MemberAddResponse.Parser);
            Start(Newcomer);
            return;
        }

        Start(Newcomer);
        await ChildProcess.RunAsync(
            program, "client", "member", "add", $"{Newcomer + 1}", Members[Newcomer].PeerAddress,
            "--endpoints", Members[0].PeerAddress);
    }

    public void Dispose() => Processes.Dispose();

    private LoopbackMember[] KnownTo(int member) => member == Newcomer ? Members : Members[..Newcomer];

    private string[] ServeCommand(int member) =>
    [
        program, "serve", "--etcd-port", $"{Members[member].ClientPort}", .. Members[member].NodeFlags(KnownTo(member)),
        .. member == Newcomer ? ["--join"] : Array.Empty<string>(),
    ];

    private string[] EtcdCommand(int member) =>
        [program, "etcd", .. Members[member].EtcdFlags(KnownTo(member), joins: member == Newcomer)];
}
