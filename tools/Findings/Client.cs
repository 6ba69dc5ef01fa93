using System.Globalization;
using System.Net.Sockets;

namespace RaftKv.Findings;

/// <summary>Adds the numbers from 1 to 200. It fails if one that was acknowledged is missing later.</summary>
internal static class Client
{
    private const int Count = 200;
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(5);

    public static async Task<int> RunAsync(int nodes)
    {
        var acknowledged = new List<int>();
        var next = 1;
        for (var attempt = 0; ; attempt++)
        {
            try
            {
                using var client = new TcpClient();
                await client.ConnectAsync($"node{1 + (attempt % nodes)}", 5000).WaitAsync(_patience);
                using var reader = new StreamReader(client.GetStream());
                await using var writer = new StreamWriter(client.GetStream()) { AutoFlush = true };
                var stored = (await Ask("")).Split(' ', StringSplitOptions.RemoveEmptyEntries)
                    .Select(number => int.Parse(number, CultureInfo.InvariantCulture)).ToHashSet();
                var lost = acknowledged.Where(number => !stored.Contains(number)).ToArray();
                if (lost.Length > 0)
                {
                    Console.WriteLine($"{lost.Length} of {acknowledged.Count} acknowledged numbers are lost, "
                        + $"such as {lost[0]}");
                    return 1;
                }

                if (next > Count)
                    return 0;
                while (next <= Count)
                {
                    var number = next++;
                    await Ask($"{number}");
                    acknowledged.Add(number);
                    await Task.Delay(50);
                }

                async Task<string> Ask(string question)
                {
                    await writer.WriteLineAsync(question);
                    return await reader.ReadLineAsync().WaitAsync(_patience) ?? throw new IOException("no answer");
                }
            }
            catch (Exception problem) when (problem is SocketException or IOException or TimeoutException)
            {
                await Task.Delay(100); // the server is not there just now
            }
        }
    }
}
