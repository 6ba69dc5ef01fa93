using RaftKv.Client;

namespace Samples;

/// <summary>Waits for a lock, and holds it until it is lost.</summary>
internal static class Locks
{
    public static async Task RunAsync(string[] args)
    {
        await using var clerk = RaftKvClient.Connect("127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003");
        await using var printer = await clerk.LockAsync("printer");
        Console.WriteLine($"owner number {printer.Token}");
        while (!printer.Lost.IsCancellationRequested)
            await Task.Delay(1000, printer.Lost);
    }
}
