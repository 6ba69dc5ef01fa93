using System.Globalization;
using System.Net.Sockets;
using RaftKv.Programs;
using RaftKv.Sim;
using Xunit;

namespace RaftKv.Sample;

/// <summary>
/// Shows how a test project runs a program in the simulator. The program is a server that counts the requests that it
/// gets, and answers each with the new number.
/// </summary>
public sealed class CounterTests
{
    [ProgramFact]
    public void A_counter_never_goes_back() => ProgramTest.Of<CounterServer>(nodes: 1)
        .WithArguments("counter {i} {n}")
        .Client(UseCounterAsync)
        .Run(firstSeed: 1, lastSeed: 10);

    [ProgramFact]
    public void A_counter_that_does_not_flush_its_file_goes_back_after_a_power_loss()
    {
        var careless = ProgramTest.Of<CounterServer>(nodes: 1)
            .WithArguments("careless-counter {i} {n}")
            .With(FaultKinds.PowerLosses)
            .Client(UseCounterAsync);
        Assert.Throws<ProgramTestException>(() => careless.Run(firstSeed: 1, lastSeed: 10));
    }

    /// <summary>The client, in ordinary C#. It runs on a simulated host of its own.</summary>
    private static async Task UseCounterAsync()
    {
        var last = 0;
        for (var i = 0; i < 200; i++)
        {
            try
            {
                var count = await CountAsync().WaitAsync(TimeSpan.FromSeconds(1));
                Assert.True(count > last, $"got {count} after {last}");
                last = count;
            }
            catch (Exception problem) when (problem is IOException or SocketException or TimeoutException)
            {
                // The server is not there just now.
            }

            await Task.Delay(50);
        }
    }

    internal static async Task<int> CountAsync()
    {
        using var client = new TcpClient();
        await client.ConnectAsync("node1", 5000);
        using var reader = new StreamReader(client.GetStream());
        await using var writer = new StreamWriter(client.GetStream()) { AutoFlush = true };
        await writer.WriteLineAsync("next");
        var answer = await reader.ReadLineAsync() ?? throw new IOException("no answer");
        return int.Parse(answer, CultureInfo.InvariantCulture);
    }
}
