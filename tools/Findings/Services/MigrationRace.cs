using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;
using Npgsql;

namespace RaftKv.Findings;

/// <summary>Lets two copies of <see cref="Catalog"/> migrate a new database of a real server at one moment.</summary>
internal static class MigrationRace
{
    private const int Attempts = 10;

    public static async Task<int> RunAsync(string server)
    {
        for (var attempt = 1; attempt <= Attempts; attempt++)
        {
            var error = await TryAsync(server);
            Console.WriteLine($"attempt {attempt}: {error ?? "both copies succeed"}");
            if (error is not null)
                return 1;
        }

        return 0;
    }

    /// <returns>The error of the copy that runs a migration again; null if none does.</returns>
    private static async Task<string?> TryAsync(string server)
    {
        var name = $"findings_{Guid.NewGuid():N}";
        var database = new NpgsqlConnectionStringBuilder(server) { Database = name, Pooling = false }.ToString();
        await using var catalog = new Catalog(database);
        await catalog.GetService<IMigrator>().MigrateAsync(Migration.InitialDatabase);
        try
        {
            await RaceAsync(database);
            return null;
        }
        catch (PostgresException problem) when (problem.SqlState == PostgresErrorCodes.DuplicateColumn)
        {
            return $"{problem.SqlState}: {problem.MessageText}";
        }
        finally
        {
            await catalog.Database.EnsureDeletedAsync();
        }
    }

    /// <summary>Holds both copies at their first read of the applied migrations, and lets them go together.</summary>
    private static async Task RaceAsync(string database)
    {
        await using var gate = new NpgsqlConnection(database);
        await gate.OpenAsync();
        await AskAsync(gate, """BEGIN; LOCK TABLE "__EFMigrationsHistory" IN ACCESS EXCLUSIVE MODE""");
        var copies = Task.WhenAll(Catalog.MigrateAsync(database), Catalog.MigrateAsync(database));
        const string Waiters =
            """SELECT count(*) FROM pg_locks WHERE NOT granted AND relation = '"__EFMigrationsHistory"'::regclass""";
        for (var polls = 0; polls < 300 && await AskAsync(gate, Waiters) is not 2L; polls++)
            await Task.Delay(100);
        await AskAsync(gate, "COMMIT");
        await copies;
    }

    private static async Task<object?> AskAsync(NpgsqlConnection connection, string sql)
    {
        await using var command = new NpgsqlCommand(sql, connection);
        return await command.ExecuteScalarAsync();
    }
}
