using Medallion.Threading;
using RaftKv.Client;
using RaftKv.DistributedLock;

namespace Samples;

/// <summary>Takes a lock through the interfaces of DistributedLock.Core.</summary>
internal static class LockProvider
{
    public static async Task RunAsync(string[] args)
    {
        await using var clerk = RaftKvClient.Connect("127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003");
        IDistributedLockProvider locks = new RaftKvLockProvider(clerk);

        await using (var handle = await locks.AcquireLockAsync("invoices"))
        {
            // No other process is here now.
            Console.WriteLine($"owner number {handle.FencingToken()}");
        }
    }
}
