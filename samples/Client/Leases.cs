using System.Text;
using RaftKv.Client;
using RaftKv.KeyValue;

namespace Samples;

/// <summary>Binds a key to a lease, and watches it end.</summary>
internal static class Leases
{
    public static async Task RunAsync(string[] args)
    {
        await using var clerk = RaftKvClient.Connect("127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003");
        var lease = await clerk.GrantLeaseAsync(TimeSpan.FromSeconds(10));
        var began = await clerk.ExecuteAsync(KvRequest.Put("workers/7", "host1"u8.ToArray()) with { Lease = lease.Id });

        // Renew the lease every three seconds or so while the worker runs.
        await clerk.KeepLeaseAsync(lease.Id);
        await clerk.RevokeLeaseAsync(lease.Id);

        // See every change since then: first the worker runs, then it does not.
        await foreach (var change in clerk.WatchAsync(new KvScan { Prefix = "workers/" }, fromRevision: began.Revision))
        {
            Console.WriteLine(
                $"{change.Key} {(change.IsDelete ? "ended" : Encoding.UTF8.GetString(change.Item.Value.Span))}");
            if (change.IsDelete)
                break;
        }
    }
}
