using System.Diagnostics;
using System.Globalization;
using RaftKv.Etcd.Protocol;
using RaftKv.Fixtures.Processes;

namespace RaftKv.Bench.Comparison;

/// <summary>The cost of a fleet that does nothing but renew its leases, each after a third of its time.</summary>
internal static class FleetBench
{
    private const int Connections = 1_000;
    private const int LeasesOfConnection = 10;
    private const int TtlSeconds = 60;
    private const string Flushes = "etcd_disk_wal_fsync_duration_seconds_count ";

    private static readonly TimeSpan _round = TimeSpan.FromSeconds(TtlSeconds / 3);

    /// <summary>Spreads the connections over three members. The first round of renewals is not measured.</summary>
    public static async Task<string> RunAsync(string program)
    {
        const int Rounds = 2;
        using var servers = await EtcdServers.StartAsync(program, 3);
        await Parallel.ForAsync(
            1, (Connections * LeasesOfConnection) + 1, new ParallelOptions { MaxDegreeOfParallelism = 64 },
            async (id, _) => await servers.Leader.CallAsync(
                "/etcdserverpb.Lease/LeaseGrant", new LeaseGrantRequest { ID = id, TTL = TtlSeconds },
                LeaseGrantResponse.Parser));
        var clock = Stopwatch.StartNew();
        var fleet = Task.WhenAll(Enumerable.Range(0, Connections)
            .Select(number => RenewAsync(servers.Endpoints[number % 3], number, 1 + Rounds, clock)));

        await Task.Delay(_round);
        var flushesBefore = await CountFlushesAsync(servers);
        var (began, cpu) = (clock.Elapsed, servers.Processes.Cpu);
        // The connections must not close during the measurement.
        await Task.Delay((Rounds * _round) - TimeSpan.FromSeconds(3));
        var seconds = (clock.Elapsed - began).TotalSeconds;
        var cores = (servers.Processes.Cpu - cpu).TotalSeconds / seconds;
        var flushes = (await CountFlushesAsync(servers)).Zip(flushesBefore, (after, before) => after - before).Max();
        await fleet;
        return $"{cores:F3} cores for all members, and at most {flushes / seconds:F1} flushes/s for each";
    }

    private static async Task RenewAsync(string endpoint, int number, int rounds, Stopwatch clock)
    {
        using var client = new GrpcClient(endpoint);
        await using var stream = await client.OpenAsync(
            "/etcdserverpb.Lease/LeaseKeepAlive", LeaseKeepAliveResponse.Parser);
        for (var renewal = 0; renewal < rounds * LeasesOfConnection; renewal++)
        {
            var due = _round / LeasesOfConnection * (renewal + ((double)number / Connections));
            if (due - clock.Elapsed is { Ticks: > 0 } pause)
                await Task.Delay(pause);
            var id = 1 + (number * LeasesOfConnection) + (renewal % LeasesOfConnection);
            await stream.WriteAsync(new LeaseKeepAliveRequest { ID = id });
            if (await stream.ReadAsync() is not { TTL: TtlSeconds })
                throw new InvalidOperationException("A lease was not renewed.");
        }
    }

    private static async Task<double[]> CountFlushesAsync(EtcdServers servers)
    {
        using var http = new HttpClient();
        var pages = await Task.WhenAll(
            servers.Endpoints.Select(endpoint => http.GetStringAsync(new Uri($"http://{endpoint}/metrics"))));
        return Array.ConvertAll(pages, page =>
        {
            var line = page.Split('\n').Single(line => line.StartsWith(Flushes, StringComparison.Ordinal));
            return double.Parse(line[Flushes.Length..], CultureInfo.InvariantCulture);
        });
    }
}
