using RaftKv.Client;
using RaftKv.KeyValue;

namespace Samples;

/// <summary>Swaps, scans, runs a transaction and reads from a follower.</summary>
internal static class Transactions
{
    public static async Task RunAsync(string[] args)
    {
        await using var clerk = RaftKvClient.Connect("127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003");
        var swap = await clerk.CompareAndSwapAsync("owner", expected: null, "alice");
        Console.WriteLine(swap.Swapped ? $"taken at {swap.Revision}" : $"held by {swap.GetString()}");

        for (var range = new KvScan { Prefix = "user/", Limit = 100 }; ;)
        {
            var page = await clerk.ScanAsync(range);
            foreach (var item in page.Items)
                Console.WriteLine($"{item.Key} = {item.GetString()}");
            if (page.Next is not { } next)
                break;
            range = range with { From = next };
        }

        // One transaction: if alice is the owner, delete the key and append a note; otherwise read the owner.
        var handed = await clerk.TransactAsync(new KvTransaction(
            Compares: [new KvCompare("owner", "alice")],
            Then: [KvRequest.Delete("owner"), KvRequest.Append("notes", "alice left\n")],
            Else: [KvRequest.Get("owner")]));
        Console.WriteLine(handed.Succeeded);

        // Reads are linearizable by default. This one returns what node 3 has, which may be old.
        var result = await clerk.ReadAsync(
            KvRequest.Get("notes"),
            new ReadOptions { Consistency = ReadConsistency.Stale, Servers = ["127.0.0.1:7003"] });
        Console.WriteLine(result.GetString() ?? "no notes");
    }
}
