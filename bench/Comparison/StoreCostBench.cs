using RaftKv.Etcd.Protocol;
using RaftKv.Torture.Processes;
using static RaftKv.Bench.Comparison.NumberedKeys;

namespace RaftKv.Bench.Comparison;

/// <summary>
/// Compares the CPU time of two programs on a large store, with one member each. They take turns, so that other work on
/// the machine disturbs both alike. Each row is a sum, so it includes snapshots and garbage collections.
/// </summary>
internal sealed class StoreCostBench(EtcdServers old, EtcdServers next)
{
    private const int Turns = 40;
    private const int KeysInTurn = 5_000;
    private const int Keys = Turns * KeysInTurn;
    private const int Callers = 50;

    public static async Task RunAsync(string oldProgram, string newProgram)
    {
        using var old = await EtcdServers.StartAsync(oldProgram, 1);
        using var next = await EtcdServers.StartAsync(newProgram, 1);
        var bench = new StoreCostBench(old, next);
        Console.WriteLine($"{Keys} keys\tCPU s: old, new\tnew / old");
        await bench.RowAsync("new keys", Turns, FillAsync);
        await bench.RowAsync("put", Turns, (server, turn) => ForEachKeyAsync(server, turn, PutAsync));
        await bench.RowAsync("get", Turns, (server, turn) => ForEachKeyAsync(server, turn, GetAsync));
        await bench.RowAsync("list", Turns / 2, (server, _) => CountAsync(server.Leader, ValueOf('b')));
        await bench.RowAsync("restart", Turns / 10, RestartAsync);
    }

    private static async Task FillAsync(EtcdServers server, int turn)
    {
        for (var first = turn * KeysInTurn; first < (turn + 1) * KeysInTurn; first += Batch)
            await server.Leader.CallAsync("/etcdserverpb.KV/Txn", Puts(first, ValueOf('a')), TxnResponse.Parser);
    }

    private static Task ForEachKeyAsync(EtcdServers server, int turn, Func<GrpcClient, int, Task> call) =>
        Parallel.ForAsync(
            turn * KeysInTurn, (turn + 1) * KeysInTurn, new ParallelOptions { MaxDegreeOfParallelism = Callers },
            async (key, _) => await call(server.Leader, key));

    private static Task PutAsync(GrpcClient client, int key) => client.CallAsync(
        "/etcdserverpb.KV/Put", new PutRequest { Key = KeyOf(key), Value = ValueOf('b') }, PutResponse.Parser);

    private static Task GetAsync(GrpcClient client, int key) =>
        client.CallAsync("/etcdserverpb.KV/Range", new RangeRequest { Key = KeyOf(key) }, RangeResponse.Parser);

    private static async Task RestartAsync(EtcdServers server, int turn)
    {
        await server.RestartAsync();
        await GetAsync(server.Leader, turn);
    }

    private async Task RowAsync(string name, int turns, Func<EtcdServers, int, Task> work)
    {
        var (oldBefore, newBefore) = (old.Processes.Cpu, next.Processes.Cpu);
        for (var turn = 0; turn < turns; turn++)
        {
            await work(turn % 2 == 0 ? old : next, turn);
            await work(turn % 2 == 0 ? next : old, turn);
        }

        var (oldCpu, newCpu) = (old.Processes.Cpu - oldBefore, next.Processes.Cpu - newBefore);
        Console.WriteLine($"{name,-11}\t{oldCpu.TotalSeconds:F2}, {newCpu.TotalSeconds:F2}\t{newCpu / oldCpu:F2}");
    }
}
