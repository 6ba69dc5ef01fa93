using Npgsql;
using static RaftKv.Databases.Sql;

namespace RaftKv.Databases;

/// <summary>Uses each part of PostgreSQL that depends on time, chance or other sessions, without faults.</summary>
internal static class PostgresFeatures
{
    public static async Task RunAsync()
    {
        await using var first = await OpenAsync();
        await using var second = await OpenAsync();
        // This fails if an earlier seed has left anything.
        await first.RunAsync("""
            CREATE TABLE rows AS SELECT id, '' AS text FROM generate_series(1, 2) id;
            CREATE TYPE mood AS ENUM ('good'); CREATE ROLE reader; CREATE EXTENSION "uuid-ossp"
            """);
        await ReadClocksAsync(first);
        Console.WriteLine(await first.RunAsync("""
            SELECT concat_ws(' ', random(), gen_random_uuid(), uuid_generate_v4(), xmin, 'mood'::regtype::oid) FROM rows
            """));
        Expect(4, ((Guid)(await first.RunAsync("SELECT gen_random_uuid()"))!).Version);
        Expect(false, Equals(await first.RunAsync("SELECT random()"), await second.RunAsync("SELECT random()")));
        await WakeWaitersAsync(first);
        await DeadlockAsync(first, second);
        await GiveUpWaitingAsync(first, second);
        await NotifyAsync(first, second);
        await CopyAsync(first);
        Expect("42501", await first.RunAsync("SELECT pg_read_file('PG_VERSION')").ErrorAsync());
        Expect("0A000", await first.RunAsync("SELECT pg_sleep(1)").ErrorAsync());
        await using var stranger = await OpenAsync("Username=shop;Database=other");
        Expect("shop other", await stranger.RunAsync("SELECT user || ' ' || current_database()"));
        await stranger.RunAsync("CREATE TABLE rows (at timestamptz DEFAULT now())");
    }

    private static async Task ReadClocksAsync(NpgsqlConnection session)
    {
        await session.RunAsync("""
            CREATE TABLE stamps (at timestamptz DEFAULT CURRENT_TIMESTAMP);
            CREATE FUNCTION stamp() RETURNS timestamptz LANGUAGE plpgsql AS $$ BEGIN RETURN current_timestamp(6); END $$
            """);
        await session.RunAsync("BEGIN");
        var begin = DateTime.UtcNow;
        await Task.Delay(2000);
        const string Insert = "INSERT INTO stamps DEFAULT VALUES RETURNING at";
        foreach (var sql in new[] { "SELECT now()", "SELECT stamp()", Insert })
            Expect(0.0, Math.Round(((DateTime)(await session.RunAsync(sql))! - begin).TotalSeconds), sql);
        foreach (var sql in new[] { "SELECT clock_timestamp()", "SELECT statement_timestamp()" })
            Expect(2.0, Math.Round(((DateTime)(await session.RunAsync(sql))! - begin).TotalSeconds), sql);
        Expect(begin.Year, await session.RunAsync("SELECT extract(year FROM CURRENT_DATE)::int AS current_date"));
        Expect("current_date é current_date", await session.RunAsync("SELECT 'current_date é ' || $$current_date$$"));
        await session.RunAsync("COMMIT");
    }

    private static async Task WakeWaitersAsync(NpgsqlConnection holder)
    {
        await holder.RunAsync("CREATE TABLE arrivals (place serial, who int)");
        await holder.RunAsync("BEGIN; LOCK arrivals");
        var waiters = Task.WhenAll(Enumerable.Range(1, 4).Select(async who =>
        {
            await using var session = await OpenAsync();
            await session.RunAsync($"INSERT INTO arrivals (who) VALUES ({who})");
        }));
        await Task.Delay(5000);
        Expect(false, waiters.IsCompleted);
        await holder.RunAsync("COMMIT");
        await waiters;
        var order = await holder.RunAsync("SELECT string_agg(who::text, '' ORDER BY place) FROM arrivals");
        Console.WriteLine($"woken: {order}");
    }

    private static async Task DeadlockAsync(NpgsqlConnection first, NpgsqlConnection second)
    {
        await first.RunAsync("BEGIN; UPDATE rows SET text = 'first' WHERE id = 1");
        await second.RunAsync("BEGIN; UPDATE rows SET text = 'second' WHERE id = 2");
        var waiting = first.RunAsync("UPDATE rows SET text = 'first' WHERE id = 2");
        await Task.Delay(100);
        Expect("40P01", await second.RunAsync("UPDATE rows SET text = 'second' WHERE id = 1").ErrorAsync());
        await waiting;
        await second.RunAsync("ROLLBACK");
        await first.RunAsync("COMMIT");
    }

    private static async Task GiveUpWaitingAsync(NpgsqlConnection holder, NpgsqlConnection waiter)
    {
        const string Update = "UPDATE rows SET text = 'late'";
        await holder.RunAsync($"BEGIN; {Update}");
        using var soon = new CancellationTokenSource(1000);
        await ExpectAfterAsync(1, "57014", waiter.RunAsync(Update, soon.Token));
        await ExpectAfterAsync(3, "55P03", waiter.RunAsync($"SET LOCAL lock_timeout = '3s'; {Update}"));
        await using var hasty = await OpenAsync("Options=-c statement_timeout=4000");
        await ExpectAfterAsync(4, "57014", hasty.RunAsync(Update));
        await holder.RunAsync("ROLLBACK");
        await hasty.RunAsync($"SET idle_in_transaction_session_timeout TO 5000; BEGIN; {Update}");
        await ExpectAfterAsync(5, null, waiter.RunAsync(Update));
    }

    private static async Task ExpectAfterAsync(double seconds, string? error, Task statement)
    {
        var start = DateTime.UtcNow;
        Expect(error, await statement.ErrorAsync());
        Expect(seconds, Math.Round((DateTime.UtcNow - start).TotalSeconds));
    }

    private static async Task NotifyAsync(NpgsqlConnection listener, NpgsqlConnection sender)
    {
        string? heard = null;
        listener.Notification += (_, notice) => heard = $"{notice.Payload} {notice.PID}";
        await listener.RunAsync("LISTEN news");
        await sender.RunAsync("BEGIN; NOTIFY news, 'hello'");
        Expect(false, await listener.WaitAsync(1000));
        await sender.RunAsync("COMMIT");
        Expect(true, await listener.WaitAsync(1000));
        Expect($"hello {sender.ProcessID}", heard);
    }

    /// <summary>Moves more bytes than any buffer on the way holds.</summary>
    private static async Task CopyAsync(NpgsqlConnection session)
    {
        var line = new string('x', 1000);
        await session.RunAsync("CREATE TABLE lines (text text)");
        await using (var writer = await session.BeginTextImportAsync("COPY lines FROM STDIN"))
        {
            for (var i = 0; i < 1000; i++)
                await writer.WriteLineAsync(line);
        }

        using var reader = await session.BeginTextExportAsync("COPY lines TO STDOUT");
        Expect(1_001_000, (await reader.ReadToEndAsync()).Length);
    }
}
