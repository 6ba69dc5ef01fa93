using System.Text;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging;
using RaftKv.Etcd.Connections;
using RaftKv.Etcd.Metrics;
using RaftKv.Platform;
using RaftKv.Scheduling;

namespace RaftKv.Etcd.Calls;

/// <summary>Finds the method that a client calls, hands the call to the node's loop and reports its end.</summary>
/// <param name="services">Run the calls.</param>
/// <param name="loop">The node's loop.</param>
/// <param name="health">The health check, which must answer while the loop is stuck.</param>
/// <param name="pages">All pages, by path. Each gets the query of the URL.</param>
/// <param name="maxRequestBytes">The longest request.</param>
/// <param name="log">Receives unexpected exceptions.</param>
internal sealed class EtcdApplication(
    EtcdServices services,
    NodeLoop loop,
    Method health,
    IReadOnlyDictionary<string, Func<string, Task<Page>>> pages,
    int maxRequestBytes,
    ILogger log) : IHttpApplication<IFeatureCollection>
{
    /// <summary>etcd serves JSON under this name, too.</summary>
    private const string OldJsonRoot = "/v3beta/";

    /// <summary>A page is in memory as UTF-16, which counts twice, as UTF-8, and in Kestrel's buffer.</summary>
    private const int CopiesOfPage = 4;

    private static readonly Page _notFound = new(
        Page.Json, """{"error":"Not Found","message":"Not Found","code":5}""", 404);

    private readonly Crossing _toLoop = new(run => loop.Post(static run => ((Action)run!)(), run));

    private readonly Crossing _toPool =
        new(run => ThreadPool.UnsafeQueueUserWorkItem(static run => run(), run, preferLocal: false));

    private readonly LongDecoding _longJson = new();

    private readonly Dictionary<string, Method> _grpc =
        services.Methods.Append(health).ToDictionary(method => method.Path);

    private readonly Dictionary<string, Method> _json = services.Methods
        .SelectMany(method => method.JsonPaths.Select(path => (path, method)))
        .ToDictionary(pair => $"/v3/{pair.path}", pair => pair.method);

    /// <summary>Every path that is served, after the kind of its calls.</summary>
    public IEnumerable<string> Routes =>
    [
        .. pages.Keys.Select(path => $"GET {path}"),
        .. _json.Keys.Select(path => $"POST {path}"),
        .. _grpc.Keys.Select(path => $"gRPC {path}"),
    ];

    /// <inheritdoc cref="EtcdOptions.ServesJson"/>
    public bool ServesJson { get; init; } = true;

    /// <summary>Counts the calls; <see langword="null"/> if the node has no metrics.</summary>
    public CallMetrics? Metrics { get; init; }

    /// <summary>Decides which calls may run while the port is full.</summary>
    public required ConnectionLimit Connections { get; init; }

    public IFeatureCollection CreateContext(IFeatureCollection contextFeatures)
    {
        Connections.Use(contextFeatures, isBusy: true);
        return contextFeatures;
    }

    public void DisposeContext(IFeatureCollection context, Exception? exception) =>
        Connections.Use(context, isBusy: false);

    public Task ProcessRequestAsync(IFeatureCollection context)
    {
        var request = context.GetRequiredFeature<IHttpRequestFeature>();
        var isGrpc = GrpcCall.Is(request);
        var aborted = context.GetRequiredFeature<IHttpRequestLifetimeFeature>().RequestAborted;
        if ((!isGrpc && request.Method != "POST") || MetricsListener.HasReceived(context))
            return ShowAsync(request, context, aborted);
        var method = isGrpc
            ? _grpc.GetValueOrDefault(request.Path)
            : !ServesJson ? null
            : _json.GetValueOrDefault(request.Path.StartsWith(OldJsonRoot, StringComparison.Ordinal)
                ? $"/v3/{request.Path[OldJsonRoot.Length..]}"
                : request.Path);
        var isStream = method is { IsStream: true };
        HttpCall call = isGrpc
            ? new GrpcCall(context, request.Headers, aborted) { MaxRequestBytes = maxRequestBytes }
            : new JsonCall(context, isStream, aborted) { MaxRequestBytes = maxRequestBytes, LongDecoding = _longJson };
        var use = method is { Waits: true } ? MemoryUse.Watches : MemoryUse.Requests;
        call.Traffic = Metrics?.Traffic;
        call.IsStream = isStream;
        if (!ReferenceEquals(method, health))
            call.Memory = new MemoryHold(services.Memory, use);
        if (method is null)
            return RunAsync(method, call, request.Path);
        if (Connections.Refusal(context, method) is { } refusal)
            return RefuseAsync(call, refusal);
        if (!TryAdmit(method, call))
        {
            Metrics?.Begin(method).End(GrpcStatus.ResourceExhausted);
            return RefuseAsync(call, EtcdException.TooManyRequests());
        }

        return RunAsync(method, call, request.Path);
    }

    /// <summary>Calls that wait for a lock or an event are limited apart, so that they hold up no other call.</summary>
    private static bool TryAdmit(Method method, HttpCall call) =>
        call is not { Memory: not null, Connection: { } connection }
        || (method.Waits ? connection.TryAdmitWaiting(call) : connection.TryAdmit(call));

    private static async Task RefuseAsync(HttpCall call, EtcdException refusal)
    {
        using (call)
            await call.EndAsync(refusal);
    }

    /// <summary>Completes when the connection has taken the page, or the client has left.</summary>
    private static async Task SendAsync(Page page, IFeatureCollection context, MemoryHold memory)
    {
        var response = context.GetRequiredFeature<IHttpResponseFeature>();
        response.StatusCode = page.Status;
        response.Headers.ContentType = page.ContentType;
        var bytes = Encoding.UTF8.GetBytes(page.Text);
        memory.Resize(memory.Bytes + (CopiesOfPage * bytes.Length));
        var body = context.GetRequiredFeature<IHttpResponseBodyFeature>().Writer;
        await body.WriteAsync(bytes, CancellationToken.None);
    }

    private async Task RunAsync(Method? method, HttpCall call, string path)
    {
        using var owned = call;
        EtcdException? failure;
        var running = method is null ? null : Metrics?.Begin(method);
        try
        {
            // A stream reads its first request only after a turn of the loop, and thousands may arrive until then.
            if (call.IsStream)
                call.Reserve();
            failure = method is null ? EtcdException.UnknownMethod(path)
                : loop.IsStopped && !ReferenceEquals(method, health) ? EtcdException.Stopped()
                : await new HandedCall(call, _toLoop, _toPool)
                    .RunAsync(method, ReferenceEquals(method, health) ? null : services);
        }
        catch (EtcdException expected)
        {
            failure = expected;
        }
        catch (OperationCanceledException)
        {
            failure = call.Cancelled();
        }
        catch (IOException)
        {
            // The client has left.
            running?.End(GrpcStatus.Cancelled);
            return;
        }
#pragma warning disable CA1031 // A failed call must be logged and must not stop the node.
        catch (Exception unexpected)
#pragma warning restore CA1031
        {
            EtcdLog.CallFailed(log, path, unexpected);
            failure = new EtcdException(GrpcStatus.Internal, unexpected.Message);
        }

        running?.End(failure?.Status ?? GrpcStatus.Ok);
        await call.EndAsync(failure);
    }

    /// <summary>Sends a page. It counts as a call, and is built only when its connection has a permit.</summary>
    private async Task ShowAsync(IHttpRequestFeature request, IFeatureCollection context, CancellationToken aborted)
    {
        using var call = new JsonCall(context, isStream: false, aborted) { MaxRequestBytes = maxRequestBytes };
        call.Memory = new MemoryHold(services.Memory, MemoryUse.Requests);
        var connection = context.GetRequiredFeature<PortConnection>();
        if (!connection.TryAdmit(call))
        {
            await call.EndAsync(EtcdException.TooManyRequests());
            return;
        }

        call.Memory.Resize(HttpCall.CallBytes);
        await connection.PagePermits.WaitAsync(aborted);
        try
        {
            var page = pages.TryGetValue(request.Path, out var write) ? await write(request.QueryString) : _notFound;
            await SendAsync(page, context, call.Memory);
        }
        finally
        {
            connection.PagePermits.Release();
        }
    }
}
