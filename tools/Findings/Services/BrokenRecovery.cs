using System.Net;
using System.Net.Sockets;
using RabbitMQ.Client;

namespace RaftKv.Findings;

/// <summary>
/// Lets RabbitMQ.Client recover a connection. A proxy breaks its first connections when they close a channel. That is
/// also the last step of a recovery, which declares the queues again on a channel of its own.
/// </summary>
internal sealed class BrokenRecovery(Uri broker, int breaks)
{
    /// <summary>The numbers of the class and the method in AMQP.</summary>
    private static ReadOnlySpan<byte> ChannelClose => [0, 20, 0, 40];

    public static async Task<int> RunAsync(string broker)
    {
        if (!await new BrokenRecovery(new Uri(broker), breaks: 1).RecoversAsync())
            return 2;
        return await new BrokenRecovery(new Uri(broker), breaks: 2).RecoversAsync() ? 0 : 1;
    }

    private async Task<bool> RecoversAsync()
    {
        using var proxy = new TcpListener(IPAddress.Loopback, 0);
        proxy.Start();
        _ = AcceptAsync(proxy);
        var factory = new ConnectionFactory { Uri = new Uri($"amqp://dummy:dummy@{proxy.LocalEndpoint}") };
        await using var connection = await factory.CreateConnectionAsync();
        var successes = 0;
        connection.RecoverySucceededAsync += (_, _) => Task.FromResult(++successes);
        var channel = await connection.CreateChannelAsync();
        await channel.QueueDeclareAsync("orders", durable: true, exclusive: false, autoDelete: false);
        await channel.AbortAsync();

        await Task.Delay(TimeSpan.FromMinutes(4));
        Console.WriteLine($"breaks: {breaks}, reported recoveries: {successes}, open: {connection.IsOpen}");
        return connection.IsOpen;
    }

    private async Task AcceptAsync(TcpListener proxy)
    {
        for (var number = 1; ; number++)
            _ = JoinAsync(await proxy.AcceptTcpClientAsync(), isBroken: number <= breaks);
    }

    private async Task JoinAsync(TcpClient accepted, bool isBroken)
    {
        using var near = accepted;
        using var far = new TcpClient(broker.Host, broker.Port);
        _ = far.GetStream().CopyToAsync(near.GetStream());
        var buffer = new byte[4096];
        while (await near.GetStream().ReadAsync(buffer) is > 0 and var count)
        {
            if (isBroken && buffer.AsSpan(0, count).IndexOf(ChannelClose) >= 0)
                return;
            await far.GetStream().WriteAsync(buffer.AsMemory(0, count));
        }
    }
}
