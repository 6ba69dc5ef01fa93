using System.Diagnostics;
using Npgsql;
using RabbitMQ.Client;
using StackExchange.Redis;
using static RaftKv.Systems.Servers;

namespace RaftKv.Systems;

/// <summary>Uses what a comparison with the real servers cannot: the simulated date, and long waits.</summary>
internal static class Features
{
    public static async Task UsePostgresAsync()
    {
        await SqlAsync("CREATE TABLE events (at timestamp with time zone NOT NULL DEFAULT '(now())', word text)");
        await SqlAsync("INSERT INTO events (word) VALUES ('now')");
        Expect("2026-12-31 now", await SqlAsync("SELECT at::date || ' ' || word FROM events"), "a default of now");
        Expect("2027-01-01", await SqlAsync("SELECT 'tomorrow'::date::text"), "tomorrow");
        Expect(true, await SqlAsync("SELECT timeofday() LIKE 'Thu Dec 31 12:00:% 2026 UTC'"), "timeofday");
        Expect(false, await SqlAsync("SELECT rolsuper FROM pg_roles WHERE rolname = user"), "superuser");
        Expect("42501", await ErrorOfAsync("CREATE EXTENSION file_fdw"), "an extension that reads files");
        Expect("42501", await ErrorOfAsync("CALL simulated_extension('dblink', false, NULL, NULL, false)"), "a call");

        await using var holder = new NpgsqlConnection(AddressOf("db"));
        await holder.OpenAsync();
        await using var hold = new NpgsqlCommand("SELECT pg_advisory_lock(1)", holder);
        await hold.ExecuteNonQueryAsync();
        await WaitForAsync(2, "SET lock_timeout = '2s'; SELECT pg_advisory_lock(1); RESET lock_timeout");
        await WaitForAsync(3, "SELECT set_config('lock_timeout', '3s', true); SELECT pg_advisory_lock(1)");
        await WaitForAsync(
            4, "SET lock_timeout = 4000; COMMIT; BEGIN; SET lock_timeout = 1; ROLLBACK; SELECT pg_advisory_lock(1)");
    }

    public static Task ReadRealClockAsync() =>
        SqlAsync("SELECT repeat('x', 500) || to_char(pg_postmaster_start_time(), 'YYYY MI:SS.US')");

    /// <summary>Ends with an exception, which the simulator must explain.</summary>
    public static async Task UseRedisAsync()
    {
        const string Limiter = "local n = redis.call('INCR', KEYS[1]) "
            + "if n == 1 then redis.call('PEXPIRE', KEYS[1], ARGV[1]) end return n";
        var cache = await CacheAsync();
        foreach (var (pause, expected) in new[] { (0, 1), (400, 2), (700, 1) })
        {
            await Task.Delay(pause);
            Expect(expected, (int)await cache.ScriptEvaluateAsync(Limiter, ["calls"], [1000]), "calls in the window");
        }

        await cache.StreamAddAsync("events", [new NameValueEntry("kind", "order")]);
    }

    public static async Task UseRabbitMqAsync()
    {
        await using var connection = await ConnectToBusAsync();
        var channel = await connection.CreateChannelAsync();
        await channel.QueueDeclareAsync("due", true, false, false);
        await channel.QueueDeclareAsync("waiting", true, false, false, new Dictionary<string, object?>
        {
            ["x-message-ttl"] = 20_000,
            ["x-dead-letter-exchange"] = "",
            ["x-dead-letter-routing-key"] = "due",
        });
        var large = new byte[300_000];
        await channel.BasicPublishAsync("", "waiting", "order 7"u8.ToArray());
        await channel.BasicPublishAsync("", "waiting", large);
        await Task.Delay(19_000);
        Expect(0u, await channel.MessageCountAsync("due"), "messages before their time");
        await Task.Delay(2000);
        Expect(7, (await channel.BasicGetAsync("due", autoAck: true))?.Body.Length, "the first message");
        Expect(large.Length, (await channel.BasicGetAsync("due", autoAck: true))?.Body.Length, "the second message");
    }

    /// <summary>RabbitMQ credits a new consumer with the acknowledgements of an old one with its tag.</summary>
    public static async Task ReuseConsumerTagAsync()
    {
        await using var connection = await ConnectToBusAsync();
        var channel = await connection.CreateChannelAsync();
        await channel.QueueDeclareAsync("jobs", true, false, false);
        for (var job = 0; job < 5; job++)
            await channel.BasicPublishAsync("", "jobs", "job"u8.ToArray());
        await channel.BasicQosAsync(0, 1, global: false);
        await channel.BasicConsumeAsync("jobs", autoAck: false, "tag", new AsyncDefaultBasicConsumer(channel));
        await channel.BasicCancelAsync("tag");
        await channel.BasicConsumeAsync("jobs", autoAck: false, "tag", new AsyncDefaultBasicConsumer(channel));
        await channel.BasicAckAsync(1, multiple: false);
        Expect(2u, await channel.MessageCountAsync("jobs"), "messages that wait");
    }

    /// <summary>RabbitMQ drops a message that comes back to a full queue, even if a consumer waits.</summary>
    public static async Task RequeueIntoFullQueueAsync()
    {
        await using var connection = await ConnectToBusAsync();
        var channel = await connection.CreateChannelAsync();
        await channel.QueueDeclareAsync(
            "jobs", true, false, false, new Dictionary<string, object?> { ["x-max-length"] = 2 });
        await channel.BasicQosAsync(0, 1, global: false);
        await channel.BasicConsumeAsync("jobs", autoAck: false, new AsyncDefaultBasicConsumer(channel));
        for (var job = 0; job < 3; job++)
            await channel.BasicPublishAsync("", "jobs", "job"u8.ToArray());
        await channel.BasicRejectAsync(1, requeue: true);
        Expect(1u, await channel.MessageCountAsync("jobs"), "messages that wait");
    }

    private static async Task WaitForAsync(double seconds, string sql)
    {
        var time = Stopwatch.StartNew();
        Expect("55P03", await ErrorOfAsync(sql), sql);
        Expect(seconds, Math.Round(time.Elapsed.TotalSeconds), sql);
    }

    private static async Task<string?> ErrorOfAsync(string sql)
    {
        try
        {
            await SqlAsync(sql);
            return null;
        }
        catch (PostgresException problem)
        {
            return problem.SqlState;
        }
    }
}
