using System.Net.Sockets;
using static RaftKv.Systems.Servers;

namespace RaftKv.Systems;

/// <summary>Services that end, each in its own way, when their broker is away.</summary>
internal static class Starts
{
    public static async Task RunAsync(string way)
    {
        if (way == "probe")
            await RetryAsync(ProbeAsync);
        if (way is "late" or "probe")
            await Task.Delay(6000);
        try
        {
            await using var connection = await ConnectToBusAsync();
        }
        catch (IOException) when (way == "exit")
        {
            Environment.Exit(1);
        }
        catch (IOException) when (way == "job")
        {
            Console.WriteLine("gives up");
            return;
        }
        catch (IOException) when (way == "bug")
        {
            throw new InvalidOperationException("The handler of the error has a bug.");
        }

        Console.WriteLine("started");
        if (way != "job")
            await Task.Delay(Timeout.Infinite);
    }

    /// <summary>Checks that the broker's port is open. No byte is sent, so none comes back.</summary>
    private static async Task ProbeAsync()
    {
        using var client = new TcpClient();
        await client.ConnectAsync("bus", 5672);
    }
}
