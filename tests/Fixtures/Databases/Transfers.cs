using Npgsql;
using static RaftKv.Databases.Sql;

namespace RaftKv.Databases;

/// <summary>
/// Sessions move money under faults. They lock accounts in any order, so they wait and deadlock. After an error they
/// retry, and an id tells them whether the failed commit has taken place.
/// </summary>
internal static class Transfers
{
    public static async Task RunAsync()
    {
        await using var database = NpgsqlDataSource.Create($"{ConnectionString};Timeout=2;Command Timeout=2");
        await RetryAsync(database, """
            CREATE TABLE IF NOT EXISTS accounts AS SELECT id, 100 AS money FROM generate_series(0, 2) id;
            CREATE TABLE IF NOT EXISTS transfers (id int PRIMARY KEY, at timestamptz DEFAULT now())
            """);
        await Task.WhenAll(Enumerable.Range(1, 5).Select(async session =>
        {
            for (var i = 0; i < 30; i++)
            {
                await Task.Delay(500 - (DateTime.UtcNow.Millisecond % 500));
                await RetryAsync(
                    database, "BEGIN", $"INSERT INTO transfers VALUES ({(session * 100) + i})",
                    $"UPDATE accounts SET money = money - 1 WHERE id = {Random.Shared.Next(3)}",
                    $"UPDATE accounts SET money = money + 1 WHERE id = {Random.Shared.Next(3)}", "COMMIT");
            }
        }));
        Expect(300L, await RetryAsync(database, "SELECT sum(money) FROM accounts"));
        Expect(150L, await RetryAsync(database, "SELECT count(*) FROM transfers"));
    }

    /// <summary>Reads until the first error, which it does not handle.</summary>
    public static async Task PollAsync()
    {
        await using var session = await OpenAsync();
        while (await session.RunAsync("SELECT count(*) FROM transfers") is 150L)
            await Task.Delay(10);
    }

    private static async Task<object?> RetryAsync(NpgsqlDataSource database, params string[] statements)
    {
        while (true)
        {
            try
            {
                await using var connection = await database.OpenConnectionAsync();
                object? result = null;
                foreach (var sql in statements)
                    result = await connection.RunAsync(sql);
                return result;
            }
            catch (PostgresException problem) when (problem.ConstraintName == "transfers_pkey")
            {
                Console.WriteLine("the failed commit has taken place");
                return null;
            }
            catch (NpgsqlException problem) when (problem.IsTransient)
            {
                Console.WriteLine(problem.Message);
                await Task.Delay(Random.Shared.Next(50));
            }
        }
    }
}
