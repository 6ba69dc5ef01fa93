using RaftKv.Fixtures.Processes;
using static RaftKv.Bench.Comparison.EtcdServers;

namespace RaftKv.Bench.Comparison;

/// <summary>
/// Compares the CPU time and the allocations of gets and puts in two programs, on one member each. The rounds
/// alternate, so that other work on the machine disturbs both alike.
/// </summary>
internal static class EtcdGetBench
{
    private static readonly Row[] _rows =
    [
        new(IsPut: false, Callers: 64, Connections: 1, Calls: 8_000),
        new(IsPut: false, Callers: 64, Connections: 64, Calls: 4_000),
        new(IsPut: false, Callers: 1, Connections: 1, Calls: 1_000),
        new(IsPut: true, Callers: 64, Connections: 1, Calls: 4_000),
        new(IsPut: true, Callers: 1, Connections: 1, Calls: 250),
    ];

    public static async Task RunAsync(string oldProgram, string newProgram, int rounds = 25)
    {
        HeapProbe.Install();
        using var old = await StartAsync(oldProgram, 1);
        using var next = await StartAsync(newProgram, 1);
        using var oldHeap = new HeapProbe(old.Processes.ProcessIds.Single());
        using var newHeap = new HeapProbe(next.Processes.ProcessIds.Single());
        Console.WriteLine("call\tcallers\tconnections\tus: old, new, new / old\tbytes: old, new");
        foreach (var row in _rows)
        {
            var costs = new List<(Cost Old, Cost New)>();
            for (var round = 0; round < 2 * rounds; round++)
                costs.Add((await MeasureAsync(old, oldHeap, row), await MeasureAsync(next, newHeap, row)));
            Console.WriteLine(
                $"{(row.IsPut ? "put" : "get")}\t{row.Callers}\t{row.Connections}\t"
                + $"{Median(cost => cost.Old.Us):F1}, {Median(cost => cost.New.Us):F1}, "
                + $"{Median(cost => cost.New.Us / cost.Old.Us):F2}\t"
                + $"{Median(cost => cost.Old.Bytes):F0}, {Median(cost => cost.New.Bytes):F0}");

            // The first half of the rounds lets the runtime compile.
            double Median(Func<(Cost Old, Cost New), double> figure) =>
                costs.Skip(rounds).Select(figure).Order().ElementAt(rounds / 2);
        }
    }

    private static async Task<Cost> MeasureAsync(EtcdServers server, HeapProbe heap, Row row)
    {
        var address = new Uri($"http://{server.Endpoints[0]}");
        EtcdCallers[] clients = [.. Enumerable.Range(0, row.Connections).Select(_ => new EtcdCallers([address]))];
        await Task.WhenAll(clients.Select(client => client.PutAsync(0, Load.Value)));
        var clock = new CpuClock(server.Processes.ProcessIds.Single());
        var (cpu, bytes) = (clock.Now, heap.Read().AllocatedBytes);
        await Task.WhenAll(Enumerable.Range(0, row.Callers).Select(async caller =>
        {
            var client = clients[caller % clients.Length];
            for (var call = caller; call < row.Calls; call += row.Callers)
                await (row.IsPut ? client.PutAsync(caller, Load.Value) : client.GetAsync(0));
        }));
        (cpu, bytes) = (clock.Now - cpu, heap.Read().AllocatedBytes - bytes);
        foreach (var client in clients)
            await client.DisposeAsync();
        return new Cost(cpu.TotalMicroseconds / row.Calls, bytes / row.Calls);
    }

    private sealed record Row(bool IsPut, int Callers, int Connections, int Calls);

    private sealed record Cost(double Us, long Bytes);
}
