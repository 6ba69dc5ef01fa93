using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Npgsql;

namespace RaftKv.LibraryPrograms;

/// <summary>A service on PostgreSQL, and its migration. Variables give each build its statements and habits.</summary>
internal static class Notes
{
    private static readonly NpgsqlDataSource _database = NpgsqlDataSource.Create(Setting("ConnectionStrings__db")!);

    private static int _failures;

    public static async Task ServeAsync()
    {
        await Task.Delay(SecondsOf("StartDelay"));
        if (Setting("CreatesTable") is not null)
            await CreateTableAsync();
        if (Setting("AtStart") is { } migration)
            await RunAsync(migration);
        await using var leadership = Setting("Lock") is { } sql ? await LockAsync(sql) : null;

        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        var app = builder.Build();
        var warmUp = Task.Delay(SecondsOf("WarmUp"));
        app.Use((context, next) => warmUp.IsCompleted ? next(context) : Results.StatusCode(503).ExecuteAsync(context));
        app.MapGet("/work/{id}", AnswerAsync);
        app.MapGet("/ready", AnswerAsync);
        app.MapGet("/poll/{id}", _ => Task.Delay(TimeSpan.FromSeconds(12), app.Lifetime.ApplicationStopping));
        if (Setting("Export") is not null)
            _ = ExportAsync();
        if (Setting("Job") is { } job)
            _ = RepeatAsync(job);
        await app.RunAsync();
    }

    /// <summary>Looks first, and creates then, as migration libraries do. Two copies at once collide.</summary>
    public static async Task CreateTableAsync()
    {
        if (await RunAsync("SELECT to_regclass('notes') IS NOT NULL") is true)
            return;
        await Task.Delay(300);
        await RunAsync("CREATE TABLE notes (body text)");
    }

    public static async Task<object?> RunAsync(string sql, CancellationToken cancellationToken = default)
    {
        await using var command = _database.CreateCommand(sql);
        return await command.ExecuteScalarAsync(cancellationToken);
    }

    private static string? Setting(string name) =>
        Environment.GetEnvironmentVariable(name) is { Length: > 0 } value ? value : null;

    private static TimeSpan SecondsOf(string name) => TimeSpan.FromSeconds(int.Parse(Setting(name) ?? "0"));

    private static async Task AnswerAsync(HttpContext context)
    {
        if (Setting("Throws") is { } message)
        {
            var failure = new InvalidOperationException(message);
            if (Setting("IsQuiet") is not null)
                throw failure;
            Console.WriteLine(failure);
        }

        try
        {
            var cancellation = Setting("Cancels") is null ? CancellationToken.None : context.RequestAborted;
            await RunAsync(Setting("Query") ?? "SELECT 1", cancellation);
        }
        catch (PostgresException) when (Setting("Status") is { } status)
        {
            if (Setting("IsRare") is null || ++_failures == 1)
                context.Response.StatusCode = int.Parse(status);
        }
    }

    /// <summary>A standby waits here until the connection of the active copy ends.</summary>
    private static async Task<NpgsqlConnection> LockAsync(string sql)
    {
        var connection = await _database.OpenConnectionAsync();
        await new NpgsqlCommand(sql, connection) { CommandTimeout = 0 }.ExecuteNonQueryAsync();
        return connection;
    }

    private static async Task ExportAsync()
    {
        await using var connection = await _database.OpenConnectionAsync();
        await new NpgsqlCommand("BEGIN; SELECT count(*) FROM notes", connection).ExecuteNonQueryAsync();
        await new NpgsqlCommand("SELECT 2", connection).ExecuteNonQueryAsync();
        await Task.Delay(SecondsOf("Export"));
    }

    private static async Task RepeatAsync(string sql)
    {
        while (true)
        {
            await Task.Delay(300);
            try
            {
                await RunAsync(sql);
            }
            catch (PostgresException error)
            {
                if (Setting("IsQuiet") is null)
                    Console.WriteLine(error);
            }
        }
    }
}
