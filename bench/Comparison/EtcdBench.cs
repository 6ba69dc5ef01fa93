using System.Diagnostics;
using RaftKv.Etcd.Protocol;
using RaftKv.Fixtures.Processes;
using static RaftKv.Bench.Comparison.EtcdServers;

namespace RaftKv.Bench.Comparison;

/// <summary>Measures the etcd API of several programs in turns. One of them may be <c>etcd</c>.</summary>
internal static class EtcdBench
{
    /// <summary>What can be measured, by name. Each returns its line of the report.</summary>
    public static IReadOnlyDictionary<string, Func<string, Task<string>>> Cases { get; } =
        new Dictionary<string, Func<string, Task<string>>>
        {
            ["renewals"] = RenewAsync,
            ["watchers"] = WatchAsync,
            ["delete"] = DeleteAsync,
        };

    public static async Task RunAsync(string name, IEnumerable<string> programs)
    {
        foreach (var program in programs)
            Console.WriteLine($"{program}\t{await Cases[name](program)}");
    }

    /// <summary>Renews 1,000 leases again and again on one stream to the leader of three members.</summary>
    private static async Task<string> RenewAsync(string program)
    {
        const int Leases = 1_000;
        const int Renewals = 30_000;
        using var servers = await StartAsync(program, 3);
        await Parallel.ForAsync(
            1, Leases + 1, new ParallelOptions { MaxDegreeOfParallelism = 32 },
            async (id, _) => await servers.Leader.CallAsync(
                "/etcdserverpb.Lease/LeaseGrant", new LeaseGrantRequest { ID = id, TTL = 600 },
                LeaseGrantResponse.Parser));
        await using var stream = await servers.Leader.OpenAsync(
            "/etcdserverpb.Lease/LeaseKeepAlive", LeaseKeepAliveResponse.Parser);
        var rounds = new List<(double Rate, double CpuUs)>();
        for (var round = 0; round < 5; round++)
        {
            var (began, cpu) = (Stopwatch.GetTimestamp(), servers.Processes.Cpu);
            for (var i = 0; i < Renewals; i++)
                await stream.WriteAsync(new LeaseKeepAliveRequest { ID = 1 + (i % Leases) });
            for (var i = 0; i < Renewals; i++)
                if (await stream.ReadAsync() is not { TTL: 600 })
                    throw new InvalidOperationException("A lease was not renewed.");
            rounds.Add((
                Renewals / Stopwatch.GetElapsedTime(began).TotalSeconds,
                (servers.Processes.Cpu - cpu).TotalMicroseconds / Renewals));
        }

        var median = rounds.Order().ElementAt(rounds.Count / 2);
        return $"{median.Rate:F0} renewals/s, each with {median.CpuUs:F0} us of the servers' CPU";
    }

    /// <summary>The resident memory that idle watchers on one stream add to one member, 10,000 at a time.</summary>
    private static async Task<string> WatchAsync(string program)
    {
        const int Watchers = 10_000;
        using var servers = await StartAsync(program, 1);
        await servers.FillAsync(keys: 5_000, valueBytes: 10);
        await using var stream = await servers.Leader.OpenAsync("/etcdserverpb.Watch/Watch", WatchResponse.Parser);
        var added = new List<string>();
        for (var round = 0; round < 3; round++)
        {
            var before = servers.Processes.Megabytes;
            for (var i = 0; i < Watchers; i++)
                await stream.WriteAsync(new WatchRequest { CreateRequest = new() { Key = Bytes($"w/{round}/{i}") } });
            for (var i = 0; i < Watchers; i++)
                if (await stream.ReadAsync() is not { Created: true, Canceled: false })
                    throw new InvalidOperationException("A watch was not created.");
            await Task.Delay(1_000);
            added.Add($"{(servers.Processes.Megabytes - before) * 1e6 / Watchers:F0}");
        }

        return $"bytes for each of the first, second and third {Watchers} watchers: {string.Join(", ", added)}";
    }

    /// <summary>Deletes a million keys at once through a follower, while a client of the leader watches them.</summary>
    private static async Task<string> DeleteAsync(string program)
    {
        const int Keys = 1_000_000;
        using var servers = await StartAsync(program, 3);
        await servers.FillAsync(Keys, valueBytes: 10);
        await using var watch = await servers.Leader.OpenAsync("/etcdserverpb.Watch/Watch", WatchResponse.Parser);
        await watch.WriteAsync(new WatchRequest
        {
            CreateRequest = new() { Key = Bytes("k/"), RangeEnd = Bytes("k0"), Fragment = true },
        });
        await watch.ReadAsync();
        using var follower = new GrpcClient(servers.Endpoints[1]);
        var count = new RangeRequest { Key = Bytes("k/"), RangeEnd = Bytes("k0"), CountOnly = true };
        await follower.CallAsync("/etcdserverpb.KV/Range", count, RangeResponse.Parser);
        var before = await StatusAsync(servers.Endpoints[0]);
        var (began, cpu) = (Stopwatch.GetTimestamp(), servers.Processes.Cpu);

        var deleted = await follower.CallAsync(
            "/etcdserverpb.KV/DeleteRange", new DeleteRangeRequest { Key = count.Key, RangeEnd = count.RangeEnd },
            DeleteRangeResponse.Parser);

        var report = $"{deleted.Deleted} keys in {Stopwatch.GetElapsedTime(began).TotalSeconds:F1} s and "
            + $"{(servers.Processes.Cpu - cpu).TotalSeconds:F1} s of the servers' CPU, "
            + $"{deleted.Header.Revision - before.Header.Revision} revision";
        var events = 0;
        for (WatchResponse? part = null; part is not { Fragment: false }; events += part!.Events.Count)
            part = await watch.ReadAsync();
        var after = await Task.WhenAll(servers.Endpoints.Select(StatusAsync));
        return $"{report}, {events} events, {after.Max(status => status.RaftTerm) - before.RaftTerm} elections";
    }
}
