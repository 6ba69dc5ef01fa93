using RaftKv.Client;
using RaftKv.KeyValue;

namespace Samples;

/// <summary>Binds a key to a lease, and watches it end.</summary>
internal static class Leases
{
    public static async Task RunAsync(string[] args)
    {
        await using var clerk = RaftKvClient.Connect("127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003");
        KvResult began;
        await using (var lease = await clerk.HoldLeaseAsync(TimeSpan.FromSeconds(10)))
        {
            began = await clerk.ExecuteAsync(KvRequest.Put("workers/7", "host1") with { Lease = lease.Id });
            await Task.Delay(TimeSpan.FromSeconds(1), lease.Lost); // The work. It stops if the lease is lost.
        }

        // See every change since then: first the worker runs, then it does not.
        await foreach (var change in clerk.WatchAsync(new KvScan { Prefix = "workers/" }, fromRevision: began.Revision))
        {
            Console.WriteLine($"{change.Key} {(change.IsDelete ? "ended" : change.Item.GetString())}");
            if (change.IsDelete)
                break;
        }
    }
}
