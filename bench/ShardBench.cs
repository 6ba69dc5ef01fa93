using System.Diagnostics;
using RaftKv.Client;
using RaftKv.Fixtures.Processes;
using RaftKv.KeyValue;

namespace RaftKv.Bench;

/// <summary>Compares numbers of shards: the CPU time of a put, and how much three and six equal nodes hold.</summary>
/// <param name="program">The program of a node.</param>
/// <param name="shards">The number of shards; 0: a plain store.</param>
internal sealed class ShardBench(string program, int shards)
{
    private const int Copies = 3;
    private const int Callers = 64;
    private const int PutKeys = 1_000;
    private const int PutBytes = 100;
    private const int FillBytes = 2_000;
    private const long HeapBytes = 96L << 20;

    private static readonly TimeSpan _putTime = TimeSpan.FromSeconds(3);

    public static async Task RunAsync(string program)
    {
        Console.WriteLine($"Nodes with heaps of {HeapBytes >> 20} MiB, and {Copies} copies of each key.");
        Console.WriteLine($"CPU time of three nodes for a put of {PutBytes} bytes, and MB until the first refusal:");
        Console.WriteLine($"shards\tµs, 1 caller\tµs, {Callers} callers\tMB on 3 nodes\tMB on 6 nodes");
        foreach (var shards in (int[])[0, 1, 8, 64])
        {
            var bench = new ShardBench(program, shards);
            var puts = await bench.MeasureAsync(nodes: 3, TimePutsAsync);
            var onThree = await bench.MeasureAsync(nodes: 3, (_, clerk) => FillAsync(clerk));
            var onSix = shards == 0 ? "-" : await bench.MeasureAsync(nodes: 6, (_, clerk) => FillAsync(clerk));
            Console.WriteLine($"{shards}\t{puts}\t\t{onThree}\t\t{onSix}");
        }
    }

    private static async Task<string> TimePutsAsync(LoopbackCluster cluster, Clerk clerk)
    {
        // This opens the sessions and warms the nodes up.
        await MicrosecondsOfPutAsync(cluster, clerk, Callers);
        var alone = await MicrosecondsOfPutAsync(cluster, clerk, callers: 1);
        var together = await MicrosecondsOfPutAsync(cluster, clerk, Callers);
        return $"{alone:F0}\t\t{together:F0}";
    }

    private static async Task<double> MicrosecondsOfPutAsync(LoopbackCluster cluster, Clerk clerk, int callers)
    {
        var value = new byte[PutBytes];
        var cpuBefore = cluster.Cpu;
        var began = Stopwatch.GetTimestamp();
        var puts = 0;
        await Task.WhenAll(Enumerable.Range(0, callers).Select(async _ =>
        {
            while (Stopwatch.GetElapsedTime(began) < _putTime)
                await clerk.PutAsync($"key{Interlocked.Increment(ref puts) % PutKeys}", value);
        }));
        return (cluster.Cpu - cpuBefore).TotalMicroseconds / puts;
    }

    private static async Task<string> FillAsync(Clerk clerk)
    {
        var value = new byte[FillBytes];
        var keys = 0;
        using var full = new CancellationTokenSource();
        await Task.WhenAll(Enumerable.Range(0, Callers).Select(async _ =>
        {
            try
            {
                while (!full.IsCancellationRequested)
                    await clerk.PutAsync($"key{Interlocked.Increment(ref keys)}", value, CancellationToken.None);
            }
            catch (KvRejectedException refused) when (refused.Refusal?.Reason == KvReason.StoreFull)
            {
                await full.CancelAsync();
            }
        }));
        var stored = await clerk.ScanAsync(new KvScan { CountOnly = true }, CancellationToken.None);
        return $"{stored.Count * FillBytes / 1e6:F0}";
    }

    private async Task<string> MeasureAsync(int nodes, Func<LoopbackCluster, Clerk, Task<string>> measure)
    {
        using var cluster = new LoopbackCluster(nodes);
        foreach (var member in cluster.Members)
        {
            string[] flags = ["--shards", $"{shards}", .. member.NodeFlags(cluster.Members)];
            await ChildProcess.RunAsync([program, "init", .. flags]);
            member.Start([program, "serve", .. flags], [new("DOTNET_GCHeapHardLimit", $"{HeapBytes:x}")]);
        }

        var endpoints = string.Join(',', cluster.Members.Select(member => member.PeerAddress));
        await using var clerk = RaftKvClient.Connect(endpoints);
        // A scan waits until each shard has a leader.
        await clerk.ScanAsync("");
        if (nodes > Copies)
        {
            await ChildProcess.RunAsync(
                program, "client", "shards", "balance", "--copies", $"{Copies}", "--endpoints", endpoints,
                "--timeout", "120");
        }

        return await measure(cluster, clerk);
    }
}
