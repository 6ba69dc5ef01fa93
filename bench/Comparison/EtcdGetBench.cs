using RaftKv.Etcd.Protocol;
using static RaftKv.Bench.Comparison.EtcdServers;

namespace RaftKv.Bench.Comparison;

/// <summary>
/// Compares the servers' CPU time for a get of two programs: one key, 64 callers, at the leader of three members. The
/// rounds alternate, so that other work on the machine disturbs both alike.
/// </summary>
internal static class EtcdGetBench
{
    private const int Gets = 8_000;
    private const int WarmUpRounds = 10;
    private const int Rounds = 15;

    public static async Task RunAsync(string oldProgram, string newProgram)
    {
        using var old = await StartAsync(oldProgram, 3);
        using var next = await StartAsync(newProgram, 3);
        var ratios = new List<double>();
        for (var round = 0; round < WarmUpRounds + Rounds; round++)
        {
            var oldUs = await MeasureAsync(old);
            var newUs = await MeasureAsync(next);
            if (round < WarmUpRounds)
                continue;
            ratios.Add(newUs / oldUs);
            Console.WriteLine($"{oldUs:F1} us\t{newUs:F1} us");
        }

        Console.WriteLine($"median of new / old: {ratios.Order().ElementAt(Rounds / 2):F2}");
    }

    private static async Task<double> MeasureAsync(EtcdServers servers)
    {
        var put = new PutRequest { Key = Bytes("key"), Value = Bytes(new string('v', 64)) };
        await servers.Leader.CallAsync("/etcdserverpb.KV/Put", put, PutResponse.Parser);
        var get = new RangeRequest { Key = put.Key };
        var before = servers.Processes.Cpu;
        await Parallel.ForAsync(
            0, Gets, new ParallelOptions { MaxDegreeOfParallelism = 64 },
            async (_, _) => await servers.Leader.CallAsync("/etcdserverpb.KV/Range", get, RangeResponse.Parser));
        return (servers.Processes.Cpu - before).TotalMicroseconds / Gets;
    }
}
