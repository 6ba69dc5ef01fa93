using RaftKv.Client;
using RaftKv.KeyValue;

namespace Samples;

/// <summary>Waits for a lock, and writes with its fencing token until the lock is lost.</summary>
internal static class Locks
{
    public static async Task RunAsync(string[] args)
    {
        await using var clerk = RaftKvClient.Connect("127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003");
        await using var printer = await clerk.LockAsync("printer");
        Console.WriteLine($"owner number {printer.Token}");

        // The write is refused once a later owner has written. Values compare as bytes, hence the leading zeros.
        var token = $"{printer.Token:D19}";
        var fenced = new KvTransaction(
            Compares: [KvCompare.Of("jobs/owner", KvRelation.Greater, token)],
            Then: [],
            Else: [KvRequest.Put("jobs/owner", token), KvRequest.Put("jobs/state", "printing")]);
        try
        {
            while (!(await clerk.TransactAsync(fenced, printer.Lost)).Succeeded)
                await Task.Delay(1000, printer.Lost);
        }
        catch (Exception end) when (!printer.IsHeld && end is OperationCanceledException or ClerkException)
        {
            // The loss has interrupted the work. To go on, call LockAsync again.
        }

        Console.WriteLine("the lock is lost");
    }
}
