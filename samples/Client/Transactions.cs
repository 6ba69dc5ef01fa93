using RaftKv.Client;
using RaftKv.KeyValue;

namespace Samples;

/// <summary>Swaps, runs a transaction, scans, reads from a follower, and deletes a prefix.</summary>
internal static class Transactions
{
    public static async Task RunAsync(string[] args)
    {
        await using var clerk = RaftKvClient.Connect("127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003");
        foreach (var guest in new[] { "alice", "bob" })
        {
            var swap = await clerk.CompareAndSwapAsync("seat/12", expected: null, guest);
            Console.WriteLine(swap.Swapped ? $"{guest} gets the seat" : $"the seat belongs to {swap.GetString()}");
        }

        var move = await clerk.TransactAsync(new KvTransaction(
            Compares: [new KvCompare("seat/12", "alice"), new KvCompare("seat/14", expected: null)],
            Then: [KvRequest.Delete("seat/12"), KvRequest.Put("seat/14", "alice")],
            Else: []));
        Console.WriteLine(move.Succeeded ? "alice has moved" : "nothing has changed");

        var range = new KvScan { Prefix = "seat/", Limit = 100 };
        while (range is not null)
        {
            var page = await clerk.ScanAsync(range);
            foreach (var item in page.Items)
                Console.WriteLine($"{item.Key} = {item.GetString()}");
            range = page.RestOf(range);
        }

        var result = await clerk.ReadAsync(
            KvRequest.Get("seat/14"),
            new ReadOptions { Consistency = ReadConsistency.Stale, Servers = ["127.0.0.1:7003"] });
        Console.WriteLine(result.GetString() ?? "node 3 has not heard of it yet");

        var deleted = await clerk.ExecuteAsync(KvRequest.DeleteRange(new KvScan { Prefix = "seat/" }));
        Console.WriteLine($"{deleted.Page?.Count} keys deleted");
    }
}
