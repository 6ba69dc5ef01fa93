using System.Diagnostics;
using RaftKv.Classes;
using RaftKv.Client;
using RaftKv.Consensus;

namespace RaftKv.Bench;

/// <summary>Measures how long the calls of a large class wait during snapshots, comparisons and upgrades.</summary>
internal sealed class ClassStateBench(int servers) : IDisposable
{
    private const int FirstPort = 17520;
    private const int AccountsPerCall = 1000;
    private const int Callers = 4;

    private static readonly TimeSpan _betweenCalls = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan _betweenLooks = TimeSpan.FromSeconds(1);

    private readonly string[] _addresses = [.. Enumerable.Range(FirstPort, servers).Select(one => $"127.0.0.1:{one}")];
    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory("raftkv-class-");
    private readonly Dictionary<int, AccountsProcess> _servers = [];
    private int _charges;
    private int _version = 1;

    /// <summary>Starts one server twice with the same data: without a shadow, and with one.</summary>
    public static async Task MeasurePausesAsync(int objects)
    {
        using var bench = new ClassStateBench(servers: 1);
        bench.Start(1, "filled", keepsShadow: false);
        await bench.FillAsync(objects);
        await bench.TakeSnapshotsAsync();
        bench.Kill(1);
        var plain = await bench.MeasureCopyAsync("without a shadow", keepsShadow: false);
        var shadowed = await bench.MeasureCopyAsync("with a shadow", keepsShadow: true);
        Console.WriteLine(
            $"with a shadow, the longest call takes 1/{plain.Longest / shadowed.Longest:F0} of the time, and the live "
            + $"heap is {(double)shadowed.LiveBytes / plain.LiveBytes:F2} times as large");
    }

    /// <summary>Lets three servers with shadows take snapshots under load, and kills the leader in between.</summary>
    public static async Task KillLeaderAsync(int objects)
    {
        using var bench = new ClassStateBench(servers: 3);
        for (var id = 1; id <= 3; id++)
            bench.Start(id, $"{id}", keepsShadow: true);
        await bench.FillAsync(objects);
        await bench.CountElectionsAsync("snapshots", bench.TakeSnapshotsAsync);
        var leader = (await bench.StatusAsync(1)).Leader.Value;
        await bench.CountElectionsAsync("a kill of the leader, and its start", () => bench.RestartAsync(leader));
        await bench.CountElectionsAsync("snapshots", bench.TakeSnapshotsAsync);
        await bench.AuditAsync();
    }

    /// <summary>Lets one of three servers with shadows install a snapshot, and then deploys two versions.</summary>
    public static async Task UpgradeAsync(int objects)
    {
        using var bench = new ClassStateBench(servers: 3);
        for (var id = 1; id <= 3; id++)
            bench.Start(id, $"{id}", keepsShadow: true);
        await bench.FillAsync(AccountsPerCall);
        await bench._servers[3].WaitUntilIdleAsync();
        bench.Kill(3);
        await bench.FillAsync(objects - AccountsPerCall);
        await bench.CompactLogsAsync();
        await bench.CountElectionsAsync("a lagging server installs a snapshot", () => bench.CatchUpAsync(3));
        await bench.DeployAsync("a version adds a field");
        await bench.DeployAsync("a version removes a field");
        await bench.AuditAsync();
    }

    public void Dispose()
    {
        foreach (var server in _servers.Values)
            server.Dispose();
        _root.Delete(recursive: true);
    }

    private static Clerk Connect(params string[] addresses) => RaftKvClient.Connect(new ClerkOptions
    {
        ClusterId = RaftKvClient.DefaultClusterId,
        Endpoints = addresses,
        OperationTimeout = TimeSpan.FromMinutes(5),
    });

    private AccountsProcess Start(int id, string directory, bool keepsShadow) => _servers[id] =
        new AccountsProcess(id, _addresses, Path.Combine(_root.FullName, directory), keepsShadow, _version);

    private void Kill(int id)
    {
        _servers[id].Dispose();
        _servers.Remove(id);
    }

    private Task RestartAsync(int id)
    {
        Kill(id);
        return CatchUpAsync(id);
    }

    private async Task CatchUpAsync(int id)
    {
        await Start(id, $"{id}", keepsShadow: true).ClassBytesAsync();
        await WaitForNextCallAsync();
    }

    /// <summary>Waits until all servers have applied a further call, and so have ended their pauses.</summary>
    private async Task WaitForNextCallAsync()
    {
        await using var clerk = Connect(_addresses);
        await ChargeAsync(new ReplicatedClient<Accounts>(clerk));
        var committed = (await StatusesAsync()).Max(status => status.Applied);
        while ((await StatusesAsync()).Any(status => status.Applied < committed))
            await Task.Delay(_betweenLooks);
    }

    /// <summary>Restarts a follower last, so that an election at the beginning of the version stands out.</summary>
    private async Task DeployAsync(string name)
    {
        _version++;
        await CountElectionsAsync("server 1 restarts", () => RestartAsync(1));
        await CountElectionsAsync("server 2 restarts", () => RestartAsync(2));
        await using (var clerk = Connect(_addresses))
            await clerk.TransferLeadershipAsync(1);
        await CountElectionsAsync($"a follower restarts, and {name}", async () =>
        {
            await RestartAsync(3);
            while (await _servers[3].VersionAsync() < _version)
                await Task.Delay(_betweenLooks);
            await WaitForNextCallAsync();
        });
    }

    /// <summary>Makes calls until no running server has the present entries in its log.</summary>
    private async Task CompactLogsAsync()
    {
        await using var clerk = Connect(_addresses);
        var accounts = new ReplicatedClient<Accounts>(clerk);
        var present = (await StatusAsync(1)).Applied;
        foreach (var (id, server) in _servers)
        {
            while ((await StatusAsync(id)).Applied - present <= await server.LogEntriesAsync())
                await Task.WhenAll(Enumerable.Range(0, 200).Select(_ => ChargeAsync(accounts)));
        }
    }

    private async Task CountElectionsAsync(string name, Func<Task> work)
    {
        var before = await TermAsync();
        await CallDuringAsync(name, work);
        Console.WriteLine($"    {await TermAsync() - before} elections");
    }

    private async Task<long> TermAsync()
    {
        await Task.WhenAll(_servers.Values.Select(server => server.WaitUntilIdleAsync()));
        return (await StatusesAsync()).Max(status => status.Term.Value);
    }

    private Task<ServerStatus[]> StatusesAsync() => Task.WhenAll(_servers.Keys.Select(StatusAsync));

    private async Task<ServerStatus> StatusAsync(int id)
    {
        var address = _addresses[id - 1];
        await using var clerk = RaftKvClient.Connect(
            RaftKvClient.Options(address) with { AttemptTimeout = TimeSpan.FromSeconds(10) });
        return await clerk.GetStatusAsync(address);
    }

    private async Task FillAsync(int objects)
    {
        await using var clerk = Connect(_addresses);
        var accounts = new ReplicatedClient<Accounts>(clerk);
        for (var opened = 0; opened < objects; opened += AccountsPerCall)
            await accounts.CallAsync(a => a.Open(AccountsPerCall));
    }

    /// <summary>A server gives the first chunk of a backup when it has saved a new snapshot.</summary>
    private async Task TakeSnapshotsAsync()
    {
        await using var clerk = Connect(_addresses);
        foreach (var address in _addresses)
            await clerk.ReadSnapshotAsync(address).FirstAsync();
    }

    private async Task<(TimeSpan Longest, long LiveBytes)> MeasureCopyAsync(string name, bool keepsShadow)
    {
        var copy = _root.CreateSubdirectory(name);
        foreach (var file in _root.CreateSubdirectory("filled").GetFiles())
            file.CopyTo(Path.Combine(copy.FullName, file.Name));
        var starting = Stopwatch.StartNew();
        var server = Start(1, name, keepsShadow);
        var classBytes = await server.ClassBytesAsync();
        Console.WriteLine($"{name}: a class of {classBytes >> 20} MiB starts in {starting.Elapsed.TotalSeconds:F0} s");
        await server.WaitUntilIdleAsync();
        // The first change after a start makes a comparison due.
        var inComparison = await CallDuringAsync("a comparison", async () =>
        {
            while (await server.ClassBytesAsync() == classBytes)
                await Task.Delay(_betweenLooks);
        });
        var inSnapshot = await CallDuringAsync("a snapshot", TakeSnapshotsAsync);
        var liveBytes = await server.LiveHeapBytesAsync();
        Console.WriteLine($"  live heap: {liveBytes >> 20} MiB");
        Kill(1);
        return (inComparison > inSnapshot ? inComparison : inSnapshot, liveBytes);
    }

    /// <returns>The time of the longest call.</returns>
    private async Task<TimeSpan> CallDuringAsync(string name, Func<Task> work)
    {
        await using var clerk = Connect(_addresses);
        var accounts = new ReplicatedClient<Accounts>(clerk);
        // The first call opens a session, and waits for the compiler.
        await ChargeAsync(accounts);
        var watch = Stopwatch.StartNew();
        var running = work();
        var ofCallers = await Task.WhenAll(Enumerable.Range(0, Callers).Select(async _ =>
        {
            List<TimeSpan> own = [];
            do
            {
                own.Add(await ChargeAsync(accounts));
                await Task.Delay(_betweenCalls);
            }
            while (!running.IsCompleted);
            return own;
        }));
        await running;
        var times = ofCallers.SelectMany(own => own).Order().ToArray();
        Console.WriteLine(
            $"  {name}: {times.Length} calls in {watch.Elapsed.TotalSeconds:F0} s, 99 % within "
            + $"{times[times.Length * 99 / 100].TotalMilliseconds:F0} ms, longest {times[^1].TotalMilliseconds:F0} ms");
        return times[^1];
    }

    private async Task<TimeSpan> ChargeAsync(ReplicatedClient<Accounts> accounts)
    {
        var number = Random.Shared.Next();
        var watch = Stopwatch.StartNew();
        await accounts.CallAsync(a => a.Charge(number));
        Interlocked.Increment(ref _charges);
        return watch.Elapsed;
    }

    private async Task AuditAsync()
    {
        Console.WriteLine($"{_charges} charges were acknowledged");
        foreach (var id in _servers.Keys.Order())
            await AuditAsync(id);
    }

    private async Task AuditAsync(int id)
    {
        await _servers[id].WaitUntilIdleAsync();
        await using var clerk = Connect(_addresses[id - 1]);
        var (charges, checksum) = await new ReplicatedClient<Accounts>(clerk).QueryStaleAsync(a => a.Audit());
        var status = await clerk.GetStatusAsync(_addresses[id - 1]);
        var problems = string.Join("; ", status.Faults.Concat(status.Warnings).DefaultIfEmpty("no fault or warning"));
        Console.WriteLine($"server {id}: {charges} charges, checksum {checksum:x}, {problems}");
    }
}
