using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace RaftKv.Findings;

/// <summary>
/// Answers one client at a time. A line with a number adds it, and the answer comes when it is durable. An empty line
/// asks for all numbers.
/// </summary>
internal static class Server
{
    public static async Task<int> RunAsync(IStore store)
    {
        using var listener = new TcpListener(IPAddress.Any, 5000);
        listener.Start();
        while (true)
        {
            using var client = await listener.AcceptTcpClientAsync();
            try
            {
                using var reader = new StreamReader(client.GetStream());
                await using var writer = new StreamWriter(client.GetStream()) { AutoFlush = true };
                while (await reader.ReadLineAsync().WaitAsync(TimeSpan.FromSeconds(2)) is { } line)
                {
                    if (line.Length > 0)
                        store.Add(int.Parse(line, CultureInfo.InvariantCulture));
                    await writer.WriteLineAsync(line.Length > 0 ? "ok" : string.Join(' ', store.ReadAll()));
                }
            }
            catch (Exception problem) when (problem is SocketException or TimeoutException or UnavailableException
                || problem.InnerException is SocketException)
            {
                Console.WriteLine($"closing the connection: {problem.Message}");
            }
        }
    }
}
