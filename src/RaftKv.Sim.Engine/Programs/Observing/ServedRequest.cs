using static RaftKv.Sim.Programs.ServerErrors;

namespace RaftKv.Sim.Programs;

/// <summary>A request to ASP.NET Core. The server reuses its context, so read nothing after the end.</summary>
internal sealed class ServedRequest(ProgramProcess process, object context)
{
    /// <summary>Kestrel's status for a request whose caller has left before the response.</summary>
    public const int Abandoned = 499;

    private static readonly string[] _probeNames =
        ["health", "healthz", "healthcheck", "ready", "readyz", "readiness", "alive", "live", "livez", "liveness"];

    public ProgramProcess Process => process;
    public object Context => context;
    public long StartTicks { get; } = process.Scheduler.NowTicks;

    /// <summary>The exception of the request, unless a handler has turned it into a status below 500.</summary>
    public Exception? Exception { get; private set; }

    /// <summary>The status of the response; 0 before the end.</summary>
    public int Status { get; private set; }

    /// <summary>Whether the server has done the work, or has refused it as the caller's mistake.</summary>
    public bool IsServed => Exception is null && Status < Abandoned;

    /// <summary>Whether the headers are sent, as they are early in a stream or a WebSocket.</summary>
    public bool HasResponseStarted => Read(Read(context, "Response"), "HasStarted") is true;

    /// <summary>The name of the route. Unlike the path, it has no ids, which differ from run to run.</summary>
    public string Route =>
        $"{Feature("IExceptionHandlerFeature", "Endpoint") ?? Feature("IEndpointFeature", "Endpoint")}";

    /// <summary>Whether it asks for the server's health: by <c>MapHealthChecks</c>, or at a usual path.</summary>
    public bool IsProbe => Route == "Health checks"
        || (Method is "GET" or "HEAD" && Path.Trim('/').Split('/') is { Length: <= 2 } segments
            && _probeNames.Contains(segments[^1], StringComparer.OrdinalIgnoreCase));

    /// <summary>The method and the path.</summary>
    public string Name => OneLine.Of($"{Method} {Path}");

    public string Outcome => Exception is null ? $"{Name} got status {Status}" : Describe(context, Exception);

    private string Method => $"{Read(Read(context, "Request"), "Method")}";

    private string Path => $"{Read(Read(context, "Request"), "Path")}";

    /// <summary>Notes an exception that a middleware has caught.</summary>
    public void Caught(Exception exception) => Exception ??= exception;

    public void End(Exception? unhandled)
    {
        Status = Read(Read(context, "Response"), "StatusCode") as int? ?? 0;
        // An IExceptionHandler suppresses the event of its exception.
        var handled = Status < 500 ? null : Exception ?? Feature("IExceptionHandlerFeature", "Error") as Exception;
        Exception = unhandled ?? handled;
    }

    private object? Feature(string name, string property)
    {
        var features = Read(context, "Features") as IEnumerable<KeyValuePair<Type, object>> ?? [];
        var (type, feature) = features.FirstOrDefault(each => each.Key.Name == name);
        return type?.GetProperty(property)?.GetValue(feature);
    }
}
