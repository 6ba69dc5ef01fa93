using System.Data.Common;

namespace RaftKv.Sim.Programs;

/// <summary>
/// Fails a calm seed if a request fails once a deployment has begun, because the client's retry would hide that. It
/// watches all services: a changed answer breaks the service that has asked.
/// </summary>
internal sealed class RequestWatch(ProgramOptions options, List<Deployment> deployments)
{
    public const string Property = "the deployment breaks no request";
    public const string EndEvent = "Microsoft.AspNetCore.Hosting.EndRequest";

    private const int InternalServerError = 500;

    /// <summary>The requests whose exception a middleware has caught. Their status is not known yet.</summary>
    private readonly List<(object Context, Exception Exception)> _caught = [];

    /// <summary>The kinds of failed requests, in the order in which each has first occurred.</summary>
    public List<string> Kinds { get; } = [];

    /// <summary>Notes an event of ASP.NET Core about a request.</summary>
    public void Notice(string name, object context, Exception? exception)
    {
        using var outside = HookTable.Leave();
        var isUnhandled = name == ServerErrors.UnhandledEvent;
        if (!isUnhandled && exception is not null)
        {
            _caught.Add((context, exception));
            return;
        }

        exception ??= _caught.Find(each => each.Context == context).Exception;
        _caught.RemoveAll(each => each.Context == context);
        var status = ServerErrors.Read(ServerErrors.Read(context, "Response"), "StatusCode") as int?;
        if (!isUnhandled && status < InternalServerError)
            return;
        // An IExceptionHandler suppresses the event of its exception.
        exception ??= Feature(context, "IExceptionHandlerFeature", "Error") as Exception;
        if (exception is not null || status == InternalServerError)
            Judge(ProgramProcess.Current, context, exception);
    }

    private static object? Feature(object context, string name, string property)
    {
        var features = ServerErrors.Read(context, "Features") as IEnumerable<KeyValuePair<Type, object>> ?? [];
        var (type, feature) = features.FirstOrDefault(each => each.Key.Name == name);
        return type?.GetProperty(property)?.GetValue(feature);
    }

    /// <summary>Leaves out paths and messages, because their ids differ from run to run.</summary>
    private static string KindOf(ServiceOptions service, object context, Exception? exception)
    {
        var endpoint = Feature(context, "IExceptionHandlerFeature", "Endpoint")
            ?? Feature(context, "IEndpointFeature", "Endpoint");
        var cause = exception?.GetBaseException();
        return $"{service.Name} {endpoint} {cause?.GetType()} {(cause as DbException)?.SqlState}";
    }

    private void Judge(ProgramProcess process, object context, Exception? exception)
    {
        var host = process.Host;
        var service = options.Servers.FirstOrDefault(each => each.Hosts.Contains(host.Node.Name));
        if (service is null or { Previous.AllowFailedRequests: true } || process.HasEnded
            || host.World.Failure is not null || IsCausedByStop(process, exception))
            return;
        var kind = KindOf(service, context, exception);
        if (Kinds.Contains(kind) || options.UsualFailures?.Contains(kind) == true)
            return;
        Kinds.Add(kind);
        var isJudged = deployments.Exists(each => each.HasBegun && !each.Service.Previous!.AllowFailedRequests);
        if (!isJudged || options.OnlyBuild is not null)
            return;
        if (exception is not null)
            Witness.Current.Errors.KeepUnhandled(exception);
        host.World.Fail(Property, $"on {host.Node}, {ServerErrors.Describe(context, exception)}");
    }

    /// <summary>A stop cancels the requests of its own process, and those of others that call this process.</summary>
    private bool IsCausedByStop(ProgramProcess process, Exception? exception) =>
        process.Signals.IsTerminating || exception switch
        {
            // These may also come from data in another format, so they have an excuse only while a copy is away.
            null or EndOfStreamException => deployments.Exists(each => each.Awaited is { IsMigration: false }),
            _ => Outages.Explain(exception),
        };
}
