using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using static RaftKv.Systems.Servers;

namespace RaftKv.Systems;

/// <summary>A consumer acknowledges a message before it has handled it. The fix acknowledges afterwards.</summary>
internal static class EarlyAck
{
    private const string Queue = "orders";
    private const int Orders = 40;
    private const string Table = "CREATE TABLE IF NOT EXISTS shipments (id int UNIQUE)";

    public static async Task ConsumeAsync()
    {
        await CreateAsync(Table);
        while (true)
        {
            await RetryAsync(async () =>
            {
                await using var connection = await ConnectToBusAsync();
                var channel = await OpenAsync(connection);
                var consumer = new AsyncEventingBasicConsumer(channel);
                consumer.ReceivedAsync += (_, delivery) => HandleAsync(channel, delivery);
                await channel.BasicQosAsync(0, 5, global: false);
                await channel.BasicConsumeAsync(Queue, autoAck: false, consumer);
                while (channel.IsOpen)
                    await Task.Delay(500);
            });
        }
    }

    public static async Task RunAsync()
    {
        await CreateAsync(Table);
        var next = 1;
        await RetryAsync(async () =>
        {
            await using var connection = await ConnectToBusAsync();
            var channel = await OpenAsync(connection);
            for (; next <= Orders; next++)
            {
                using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(5));
                var properties = new BasicProperties { Persistent = true };
                var body = System.Text.Encoding.UTF8.GetBytes($"{next}");
                await channel.BasicPublishAsync("", Queue, mandatory: true, properties, body, limit.Token);
                await Task.Delay(400);
            }
        });
    }

    public static async Task<(bool, string)> HoldsAsync()
    {
        var shipped = (long)(await SqlAsync("SELECT count(*) FROM shipments"))!;
        return (shipped == Orders, $"{shipped} of {Orders} orders are shipped");
    }

    private static async Task<IChannel> OpenAsync(IConnection connection)
    {
        var channel = await connection.CreateChannelAsync(new CreateChannelOptions(true, true));
        await channel.QueueDeclareAsync(Queue, durable: true, exclusive: false, autoDelete: false);
        return channel;
    }

    private static async Task HandleAsync(IChannel channel, BasicDeliverEventArgs delivery)
    {
        var order = int.Parse(delivery.Body.Span);
        if (!IsFixed)
            await channel.BasicAckAsync(delivery.DeliveryTag, multiple: false);
        await Task.Delay(100); // the label is printed
        await RetryAsync(() => SqlAsync($"INSERT INTO shipments VALUES ({order}) ON CONFLICT DO NOTHING"));
        if (IsFixed)
            await channel.BasicAckAsync(delivery.DeliveryTag, multiple: false);
    }
}
