using System.Net;
using System.Net.Sockets;
using static RaftKv.Systems.Servers;

namespace RaftKv.Systems;

/// <summary>A client takes the end of a connection for the end of the answer. The fix is a mark at the end.</summary>
internal static class CutOffAnswer
{
    private const string Report = "one two three four five six seven eight nine ten.";

    private static string? _short;

    public static async Task ServeAsync()
    {
        using var listener = new TcpListener(IPAddress.Any, 80);
        listener.Start();
        while (true)
        {
            await RetryAsync(async () =>
            {
                using var client = await listener.AcceptSocketAsync();
                foreach (var letter in Report)
                {
                    await client.SendAsync(new[] { (byte)letter });
                    await Task.Delay(20);
                }
            });
        }
    }

    public static async Task RunAsync()
    {
        for (var round = 0; round < 10; round++)
            await RetryAsync(FetchAsync);
    }

    public static Task<(bool, string)> HoldsAsync() => Task.FromResult((_short is null, $"the answer was '{_short}'"));

    private static async Task FetchAsync()
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(5));
        using var client = new TcpClient();
        await client.ConnectAsync("reports", 80, limit.Token);
        using var reader = new StreamReader(client.GetStream());
        var text = await reader.ReadToEndAsync(limit.Token);
        if (IsFixed && !text.EndsWith('.'))
            throw new EndOfStreamException();
        if (text != Report)
            _short = text;
    }
}
