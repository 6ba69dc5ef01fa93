using System.Diagnostics;
using System.Globalization;
using System.Net.Sockets;

namespace RaftKv.Programs;

/// <summary>Asks all counters in turn, and fails if one goes back.</summary>
internal static class CounterClient
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(1);

    public static async Task<int> RunAsync(int nodes)
    {
        var last = new long[nodes + 1];
        var clock = Stopwatch.StartNew();
        while (clock.Elapsed < TimeSpan.FromSeconds(15))
        {
            var node = Random.Shared.Next(1, nodes + 1);
            try
            {
                using var client = new TcpClient();
                await client.ConnectAsync($"node{node}", 5000).WaitAsync(_patience);
                using var reader = new StreamReader(client.GetStream());
                await using var writer = new StreamWriter(client.GetStream()) { AutoFlush = true };
                await writer.WriteLineAsync("next");
                if (await reader.ReadLineAsync().WaitAsync(_patience) is not { } answer)
                    continue;
                var count = long.Parse(answer, CultureInfo.InvariantCulture);
                if (count <= last[node])
                {
                    Console.WriteLine($"node{node} went back from {last[node]} to {count}");
                    return 1;
                }

                last[node] = count;
            }
            catch (Exception problem) when (problem is IOException or SocketException or TimeoutException)
            {
                Console.WriteLine($"node{node}: {problem.Message}");
            }

            await Task.Delay(30);
        }

        Console.WriteLine($"counted to {string.Join(' ', last.Skip(1))}");
        return 0;
    }
}
