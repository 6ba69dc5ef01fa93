using System.Net;
using System.Net.Sockets;
using StackExchange.Redis;

namespace RaftKv.Findings;

/// <summary>
/// Runs <see cref="Chat"/> with a real Redis. A proxy between them can break one connection: the first that subscribes
/// to the channel of <c>Clients.All</c>.
/// </summary>
internal sealed class BrokenSubscription(Uri redis, bool breaks)
{
    private bool _breaks = breaks;

    public static async Task<int> RunAsync(string redis)
    {
        var address = new Uri($"redis://{redis}");
        Console.WriteLine("without a broken connection:");
        await new BrokenSubscription(address, breaks: false).VisitAsync();
        Console.WriteLine("with one broken connection:");
        return await new BrokenSubscription(address, breaks: true).VisitAsync();
    }

    private async Task<int> VisitAsync()
    {
        using var proxy = new TcpListener(IPAddress.Loopback, 0);
        proxy.Start();
        _ = AcceptAsync(proxy);
        await using var server = Chat.Build($"{proxy.LocalEndpoint}");
        server.Urls.Add("http://127.0.0.1:0");
        await server.StartAsync();
        var outcome = "";
        for (var client = 1; client <= 4; client++)
        {
            outcome = await Chat.TryAsync(server.Urls.Single());
            Console.WriteLine($"  client {client} {outcome}");
            await Task.Delay(2000);
        }

        await using var observer = await ConnectionMultiplexer.ConnectAsync(redis.Authority);
        var channels = await observer.GetServers()[0].SubscriptionChannelsAsync(RedisChannel.Pattern("*Chat:*"));
        var names = channels.Select(channel => $"{channel}".Split(':')[1]).Order(StringComparer.Ordinal);
        Console.WriteLine($"  the server's subscriptions: {string.Join(", ", names)}");
        return outcome == Chat.Hears ? 0 : 1;
    }

    private async Task AcceptAsync(TcpListener proxy)
    {
        while (true)
            _ = JoinAsync(await proxy.AcceptTcpClientAsync());
    }

    private async Task JoinAsync(TcpClient accepted)
    {
        using var near = accepted;
        using var far = new TcpClient(redis.Host, redis.Port);
        var requests = PassRequestsAsync(near.GetStream(), far.GetStream());
        var answers = far.GetStream().CopyToAsync(near.GetStream());
        await Task.WhenAny(requests, answers);
    }

    private async Task PassRequestsAsync(Stream from, Stream to)
    {
        var buffer = new byte[4096];
        while (true)
        {
            var count = await from.ReadAsync(buffer);
            var subscribes = buffer.AsSpan(0, count).IndexOf("Chat:all"u8) >= 0;
            if (count == 0 || (subscribes && Interlocked.Exchange(ref _breaks, false)))
                return;
            await to.WriteAsync(buffer.AsMemory(0, count));
        }
    }
}
