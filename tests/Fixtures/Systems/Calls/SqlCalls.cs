using Npgsql;

namespace RaftKv.Systems;

/// <summary>Batches of statements in three sessions. A statement that waits for a lock gives up soon.</summary>
internal sealed class SqlCalls(int seed) : GeneratedCalls(seed)
{
    private readonly List<NpgsqlConnection> _sessions = [];

    protected override async Task<string> NextAsync()
    {
        if (_sessions.Count < 3)
        {
            _sessions.Add(new NpgsqlConnection($"{Servers.AddressOf("db")};Options=-c lock_timeout=5ms"));
            await _sessions[^1].OpenAsync();
            return await RunAsync(_sessions[^1], "CREATE TABLE IF NOT EXISTS t (k int PRIMARY KEY, v int)");
        }

        var session = Below(_sessions.Count);
        var sql = string.Join("; ", Enumerable.Range(0, OneOf(1, 1, 1, 2, 3)).Select(_ => Statement()));
        return $"{session} {sql}: {await RunAsync(_sessions[session], sql)}";
    }

    private static async Task<string> RunAsync(NpgsqlConnection session, string sql)
    {
        var values = new List<object>();
        try
        {
            await using var command = new NpgsqlCommand(sql, session);
            await using var reader = await command.ExecuteReaderAsync();
            do
            {
                while (await reader.ReadAsync())
                    values.Add(reader.GetValue(0));
            }
            while (await reader.NextResultAsync());
            values.Add($"{reader.RecordsAffected} rows");
        }
        catch (PostgresException problem)
        {
            values.Add(problem.SqlState);
        }

        return string.Join(", ", values);
    }

    private string Statement()
    {
        var key = Below(6);
        var value = Below(100);
        var time = $"'{4 + Below(4)}ms'";
        return Below(20) switch
        {
            0 => $"BEGIN ISOLATION LEVEL {OneOf("READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE")}",
            1 or 2 => "COMMIT",
            3 or 4 => "ROLLBACK",
            5 => OneOf("SAVEPOINT s", "ROLLBACK TO s"),
            6 => $"INSERT INTO t VALUES ({key}, {value})",
            7 => $"INSERT INTO t SELECT {key}, {value} WHERE NOT EXISTS (SELECT FROM t WHERE k = {key})",
            8 => $"INSERT INTO t VALUES ({key}, {value}) ON CONFLICT (k) DO UPDATE SET v = t.v + 1",
            9 => $"UPDATE t SET v = v + {value} WHERE k = {key} RETURNING v",
            10 => $"DELETE FROM t WHERE k = {key}",
            11 or 12 => "SELECT k || '=' || v FROM t ORDER BY k",
            13 => $"SELECT v FROM t WHERE k = {key} FOR UPDATE {OneOf("", "NOWAIT", "SKIP LOCKED")}",
            14 => $"SELECT pg_advisory_xact_lock({key % 2})::text",
            15 => OneOf($"SET lock_timeout = {time}", $"SET LOCAL lock_timeout TO {time}", "RESET lock_timeout"),
            16 => $"SELECT set_config('lock_timeout', {time}, {Coin()})",
            17 => OneOf("SHOW lock_timeout", "SELECT current_setting('lock_timeout')"),
            18 => OneOf(
                "SELECT age(current_date - 1)::text", "SELECT upper('äé')", "SELECT 'É' ILIKE 'é'",
                "SELECT min(x) FROM unnest('{B,a}'::text[]) x", "SELECT now() <= clock_timestamp()", "SELECT 1 / 0"),
            _ => OneOf(
                "CREATE EXTENSION IF NOT EXISTS pgrowlocks", "CREATE EXTENSION pgrowlocks WITH SCHEMA public",
                "DROP EXTENSION pgrowlocks", "CREATE INDEX CONCURRENTLY ON missing (k)"),
        };
    }
}
