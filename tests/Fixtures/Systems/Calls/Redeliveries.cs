using System.Text;
using RabbitMQ.Client;
using RabbitMQ.Client.Exceptions;
using static RaftKv.Systems.Servers;

namespace RaftKv.Systems;

/// <summary>
/// What RabbitMQ 4.2 does, and the comparison with version 3 cannot show. "Systems.dll rabbitmq-4" runs the same calls
/// on a real broker.
/// </summary>
internal static class Redeliveries
{
    private const string Queue = "redeliveries";
    private const string Locator = "x-queue-leader-locator";

    public static async Task RunAsync()
    {
        await using var connection = await ConnectToBusAsync();
        Expect("a a1 a2 b b1", await ReturnEachAsync(connection, limit: 2, closes: false), "a limit of 2");
        Expect("a b", await ReturnEachAsync(connection, limit: 0, closes: false), "a limit of 0");
        Expect("a b a1 b1 a2", await ReturnEachAsync(connection, limit: -1, closes: false), "no limit");
        Expect("a a1 a2 a3 a4", await ReturnEachAsync(connection, limit: -1, closes: true), "closed channels");
        await UseLocatorOnClassicQueueAsync(connection);
    }

    /// <summary>Publishes a and b to a quorum queue, and gives five deliveries back.</summary>
    /// <returns>The deliveries, each with its header <c>x-delivery-count</c>.</returns>
    private static async Task<string> ReturnEachAsync(IConnection connection, int limit, bool closes)
    {
        await using var owner = await connection.CreateChannelAsync(new CreateChannelOptions(true, true));
        await DeclareAsync(owner, new() { ["x-queue-type"] = "quorum", ["x-delivery-limit"] = limit });
        await owner.BasicPublishAsync("", Queue, "a"u8.ToArray());
        await owner.BasicPublishAsync("", Queue, "b"u8.ToArray());
        List<string> deliveries = [];
        while (deliveries.Count < 5)
        {
            await Task.Delay(300);
            await using var channel = await connection.CreateChannelAsync();
            if (await channel.BasicGetAsync(Queue, autoAck: false) is not { } message)
                break;
            object? count = null;
            message.BasicProperties.Headers?.TryGetValue("x-delivery-count", out count);
            deliveries.Add($"{Encoding.UTF8.GetString(message.Body.Span)}{count}");
            if (!closes)
                await channel.BasicNackAsync(message.DeliveryTag, multiple: false, requeue: true);
            await channel.CloseAsync();
        }

        await owner.QueueDeleteAsync(Queue);
        return string.Join(' ', deliveries);
    }

    private static async Task UseLocatorOnClassicQueueAsync(IConnection connection)
    {
        await using var owner = await connection.CreateChannelAsync();
        await DeclareAsync(owner, new() { [Locator] = "balanced" });
        await using var other = await connection.CreateChannelAsync();
        try
        {
            await DeclareAsync(other, new() { [Locator] = "client-local" });
        }
        catch (OperationInterruptedException)
        {
            // The channel keeps the reason.
        }

        Expect<ushort?>(406, other.CloseReason?.ReplyCode, "a changed locator");
        await owner.QueueDeleteAsync(Queue);
    }

    private static Task<QueueDeclareOk> DeclareAsync(IChannel channel, Dictionary<string, object?> arguments) =>
        channel.QueueDeclareAsync(Queue, durable: true, exclusive: false, autoDelete: false, arguments);
}
