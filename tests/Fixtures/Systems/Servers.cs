using System.Net.Sockets;
using Npgsql;
using RabbitMQ.Client;
using RabbitMQ.Client.Exceptions;
using StackExchange.Redis;

namespace RaftKv.Systems;

/// <summary>Short ways to use the servers "db", "cache" and "bus".</summary>
internal static class Servers
{
    private static NpgsqlDataSource? _database;

    /// <summary>Whether the system runs without its bug.</summary>
    public static bool IsFixed => Environment.GetEnvironmentVariable("Fixed") == "True";

    public static string AddressOf(string name) => Environment.GetEnvironmentVariable($"ConnectionStrings__{name}")!;

    public static async Task<object?> SqlAsync(string sql)
    {
        _database ??= NpgsqlDataSource.Create(AddressOf("db"));
        await using var command = _database.CreateCommand(sql);
        return await command.ExecuteScalarAsync();
    }

    /// <summary>Runs statements that create tables. The lock keeps two hosts from creating one table at once.</summary>
    public static Task CreateAsync(string sql) => RetryAsync(() => SqlAsync($"SELECT pg_advisory_xact_lock(0); {sql}"));

    public static async Task<IDatabase> CacheAsync() =>
        (await ConnectionMultiplexer.ConnectAsync(AddressOf("cache"))).GetDatabase();

    /// <summary>The client library has no time-out for the greeting of a broker that has lost its power.</summary>
    public static async Task<IConnection> ConnectToBusAsync()
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        var factory = new ConnectionFactory { Uri = new Uri(AddressOf("bus")), AutomaticRecoveryEnabled = false };
        return await factory.CreateConnectionAsync(limit.Token);
    }

    /// <summary>Runs code until no server is away.</summary>
    public static async Task RetryAsync(Func<Task> code)
    {
        while (true)
        {
            try
            {
                await code();
                return;
            }
            catch (Exception problem) when (problem is NpgsqlException and not PostgresException or RedisException
                or RabbitMQClientException or IOException or SocketException or TimeoutException
                or OperationCanceledException or HttpRequestException)
            {
                await Task.Delay(200);
            }
        }
    }

    public static void Expect<T>(T expected, T actual, string what)
    {
        if (!EqualityComparer<T>.Default.Equals(expected, actual))
            throw new InvalidOperationException($"{what}: expected {expected}, but got {actual}");
    }
}
