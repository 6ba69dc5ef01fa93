using RaftKv.Client;

namespace Samples;

/// <summary>Writes a key and reads it.</summary>
internal static class Greeting
{
    public static async Task RunAsync(string[] args)
    {
        await using var clerk = RaftKvClient.Connect("127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003");
        await clerk.PutAsync("greeting", "hello");
        var revision = await clerk.AppendAsync("greeting", ", world");
        Console.WriteLine($"{await clerk.GetStringAsync("greeting")} at revision {revision}");
    }
}
