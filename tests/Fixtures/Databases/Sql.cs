using System.Runtime.CompilerServices;
using Npgsql;

namespace RaftKv.Databases;

/// <summary>Short ways to use the database "db", and to check its answers.</summary>
internal static class Sql
{
    public static string ConnectionString => Environment.GetEnvironmentVariable("ConnectionStrings__db")!;

    public static async Task<NpgsqlConnection> OpenAsync(string settings = "")
    {
        var connection = new NpgsqlConnection($"{ConnectionString};Pooling=false;Include Error Detail=true;{settings}");
        await connection.OpenAsync();
        return connection;
    }

    public static async Task<object?> RunAsync(
        this NpgsqlConnection connection, string sql, CancellationToken cancellationToken = default)
    {
        await using var command = new NpgsqlCommand(sql, connection);
        return await command.ExecuteScalarAsync(cancellationToken);
    }

    /// <summary>Returns the SQLSTATE with which a statement fails; null if it succeeds.</summary>
    public static async Task<string?> ErrorAsync(this Task statement)
    {
        try
        {
            await statement;
            return null;
        }
        catch (Exception problem) when ((problem as PostgresException ?? problem.InnerException)
            is PostgresException error)
        {
            Console.WriteLine(error.Message);
            return error.SqlState;
        }
    }

    public static void Expect(
        object? expected, object? actual, [CallerArgumentExpression(nameof(actual))] string what = "")
    {
        if (!Equals(expected, actual))
            throw new InvalidOperationException($"{what} is {actual ?? "null"}, not {expected ?? "null"}");
    }
}
