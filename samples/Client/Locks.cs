using RaftKv.Client;

namespace Samples;

/// <summary>Runs a job under a lock, and stops the job if the lock is lost.</summary>
internal static class Locks
{
    public static async Task RunAsync(string[] args)
    {
        await using var clerk = RaftKvClient.Connect("127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003");
        await using var held = await clerk.LockAsync("invoices");
        try
        {
            Console.WriteLine($"the job begins with token {held.Token}");
            await Task.Delay(TimeSpan.FromSeconds(5), held.Lost); // Your job goes here.
            Console.WriteLine("the job is done");
        }
        catch (Exception error) when (!held.IsHeld && (error is OperationCanceledException or ClerkException))
        {
            Console.WriteLine("the lock is lost, so the job has stopped");
        }
    }
}
