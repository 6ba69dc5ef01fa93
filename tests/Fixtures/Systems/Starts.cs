using static RaftKv.Systems.Servers;

namespace RaftKv.Systems;

/// <summary>Services that end, each in its own way, when their broker is away.</summary>
internal static class Starts
{
    public static async Task RunAsync(string way)
    {
        if (way == "late")
            await Task.Delay(6000);
        try
        {
            await using var connection = await ConnectToBusAsync();
        }
        catch (IOException) when (way == "exit")
        {
            Environment.Exit(1);
        }
        catch (IOException) when (way == "bug")
        {
            throw new InvalidOperationException("The handler of the error has a bug.");
        }

        Console.WriteLine("started");
        await Task.Delay(Timeout.Infinite);
    }
}
