using System.Data.Common;
using System.Net;
using System.Net.Sockets;

namespace RaftKv.Sim.Programs;

/// <summary>Recognizes the exceptions with which client libraries say that a server is away.</summary>
internal static class Outages
{
    private const string DuplicateDatabase = "42P04";

    /// <summary>Exceptions of packages that the simulator does not refer to. They need not have an inner one.</summary>
    private static readonly string[] _ofPackages =
    [
        "StackExchange.Redis.RedisConnectionException", "RabbitMQ.Client.Exceptions.AlreadyClosedException",
    ];

    /// <summary>Returns whether an outage explains an exception or one of its causes.</summary>
    public static bool Explain(Exception problem) =>
        problem is SocketException or TimeoutException or OperationCanceledException
            or DbException { IsTransient: true }
            or (IOException and not (FileNotFoundException or DirectoryNotFoundException))
            or HttpRequestException { StatusCode: null or >= HttpStatusCode.InternalServerError }
        || _ofPackages.Contains(problem.GetType().FullName)
        || (problem.InnerException is { } cause && Explain(cause));

    /// <summary>The same for an exception that ends a process.</summary>
    /// <remarks>On PostgreSQL, EF Core takes a reset connection for a missing database, and creates it.</remarks>
    public static bool ExplainEnd(Exception problem, bool hasMissedDatabase) =>
        Explain(problem) || (hasMissedDatabase && problem is DbException { SqlState: DuplicateDatabase });
}
