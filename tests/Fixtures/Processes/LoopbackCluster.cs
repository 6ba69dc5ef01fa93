using System.Globalization;

namespace RaftKv.Fixtures.Processes;

/// <summary>Members on this machine, with a temporary directory. Both end with this object.</summary>
internal sealed class LoopbackCluster : IDisposable
{
    private const string LeaderMetric = "\netcd_server_is_leader 1\n";

    private readonly TemporaryDirectory _directory = new();

    public LoopbackCluster(int size, string clientScheme = "http") => Members =
    [
        .. Enumerable.Range(1, size)
            .Select(id => new LoopbackMember($"n{id}", Directory) { ClientScheme = clientScheme }),
    ];

    public LoopbackMember[] Members { get; }

    public string Directory => _directory.Path;

    /// <summary>The CPU time that the members have used.</summary>
    public TimeSpan Cpu => TimeSpan.FromTicks(Members.Sum(member => member.CpuTime.Ticks));

    /// <summary>The CPU time of each member's event loop and its disk thread, on Linux. It is 0 for etcd.</summary>
    public TimeSpan[] LoopTimes => [.. Processes.Select(process => LoopTimeOf(process.Id))];

    /// <summary>The resident memory of all members.</summary>
    public double Megabytes => Processes.Sum(process => process.ResidentBytes) / 1e6;

    public IEnumerable<int> ProcessIds => Processes.Select(process => process.Id);

    private IEnumerable<ChildProcess> Processes =>
        Members.Where(member => member.IsStarted).Select(member => member.Process);

    /// <summary>Runs <c>raftkv init</c> for each member.</summary>
    public async Task InitAsync(string program)
    {
        foreach (var member in Members)
            await ChildProcess.RunAsync([program, "init", .. member.NodeFlags(Members)]);
    }

    /// <summary>Starts <c>raftkv serve</c> for each member.</summary>
    /// <param name="program">The program of a node.</param>
    /// <param name="hasEtcdApi">Without the etcd API, the clients' port has only the HTTP pages.</param>
    /// <param name="flags">Further flags.</param>
    public void Serve(string program, bool hasEtcdApi, params string[] flags)
    {
        var portFlag = hasEtcdApi ? "--etcd-port" : "--http-port";
        foreach (var member in Members)
            member.Start([program, "serve", portFlag, $"{member.ClientPort}", .. member.NodeFlags(Members), .. flags]);
    }

    /// <summary>Starts the <c>etcd</c> of the PATH for each member.</summary>
    public void StartEtcd(params string[] flags)
    {
        foreach (var member in Members)
            member.Start(["etcd", .. member.EtcdFlags(Members), .. flags]);
    }

    /// <summary>Waits until all members answer, and exactly one of them leads.</summary>
    /// <returns>The leader's index in <see cref="Members"/>.</returns>
    public async Task<int> FindLeaderAsync()
    {
        int[] leaders = [];
        await Eventually.HoldsAsync("one member leads", async () =>
        {
            leaders = await ReadLeadersAsync();
            return leaders.Length == 1;
        });
        return leaders[0];
    }

    public void Dispose()
    {
        foreach (var member in Members)
            member.Dispose();
        if (System.IO.Directory.Exists(Directory))
            _directory.Dispose();
    }

    private static TimeSpan LoopTimeOf(int process)
    {
        var time = TimeSpan.Zero;
        foreach (var thread in System.IO.Directory.GetDirectories($"/proc/{process}/task"))
        {
            try
            {
                if (File.ReadAllText($"{thread}/comm") is ['n', 'o', 'd', 'e', ..] or ['d', 'i', 's', 'k', ..])
                    time += TimeSpan.FromTicks(NanosecondsOf(thread) / TimeSpan.NanosecondsPerTick);
            }
            catch (IOException)
            {
                // A thread of the pool has ended.
            }
        }

        return time;

        static long NanosecondsOf(string thread) =>
            long.Parse(File.ReadAllText($"{thread}/schedstat").Split(' ')[0], CultureInfo.InvariantCulture);
    }

    private async Task<int[]> ReadLeadersAsync()
    {
        try
        {
            var pages = await Task.WhenAll(Members.Select(member => member.ReadPageAsync("/metrics")));
            var leaders = pages.Index().Where(page => page.Item.Contains(LeaderMetric, StringComparison.Ordinal));
            return [.. leaders.Select(page => page.Index)];
        }
        catch (HttpRequestException) when (!Processes.Any(process => process.HasExited))
        {
            // A member does not listen yet.
            return [];
        }
    }
}
