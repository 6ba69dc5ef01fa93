using System.Text;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging;
using RaftKv.Etcd.Users;

namespace RaftKv.Etcd.Calls;

/// <summary>Finds the method that a client calls, runs it and reports its end.</summary>
/// <param name="methods">All methods.</param>
/// <param name="pages">All pages, by path.</param>
/// <param name="logIn">Finds out what a caller may do.</param>
/// <param name="maxRequestBytes">The longest request.</param>
/// <param name="member">Ends calls that this member cannot serve.</param>
/// <param name="log">Receives unexpected exceptions.</param>
/// <param name="stopping">Ends the streams, so that their clients go to another member.</param>
internal sealed class EtcdApplication(
    IReadOnlyList<Method> methods,
    IReadOnlyDictionary<string, Func<Task<Page>>> pages,
    Func<Call, Access?> logIn,
    int maxRequestBytes,
    MemberState member,
    ILogger log,
    CancellationToken stopping) : IHttpApplication<IFeatureCollection>
{
    /// <summary>etcd serves JSON under this name, too.</summary>
    private const string OldJsonRoot = "/v3beta/";

    private static readonly Page _notFound = new(
        Page.Json, """{"error":"Not Found","message":"Not Found","code":5}""", 404);

    private readonly Dictionary<string, Method> _grpc = methods.ToDictionary(method => method.Path);

    private readonly Dictionary<string, Method> _json = methods
        .SelectMany(method => method.JsonPaths.Select(path => (path, method)))
        .ToDictionary(pair => $"/v3/{pair.path}", pair => pair.method);

    /// <summary>Every path that is served, after the kind of its calls.</summary>
    public IEnumerable<string> Routes =>
    [
        .. pages.Keys.Select(path => $"GET {path}"),
        .. _json.Keys.Select(path => $"POST {path}"),
        .. _grpc.Keys.Select(path => $"gRPC {path}"),
    ];

    public IFeatureCollection CreateContext(IFeatureCollection contextFeatures) => contextFeatures;

    public void DisposeContext(IFeatureCollection context, Exception? exception)
    {
    }

    public async Task ProcessRequestAsync(IFeatureCollection context)
    {
        var request = context.GetRequiredFeature<IHttpRequestFeature>();
        var isGrpc = GrpcCall.Is(request);
        if (!isGrpc && request.Method != "POST")
        {
            await ShowAsync(request.Path, context);
            return;
        }

        var aborted = context.GetRequiredFeature<IHttpRequestLifetimeFeature>().RequestAborted;
        var method = isGrpc
            ? _grpc.GetValueOrDefault(request.Path)
            : _json.GetValueOrDefault(request.Path.StartsWith(OldJsonRoot, StringComparison.Ordinal)
                ? $"/v3/{request.Path[OldJsonRoot.Length..]}"
                : request.Path);
        var isStream = method is { IsStream: true };
        using Call call = isGrpc
            ? new GrpcCall(context, aborted) { LogIn = logIn, MaxRequestBytes = maxRequestBytes }
            : new JsonCall(context, isStream, aborted) { LogIn = logIn, MaxRequestBytes = maxRequestBytes };
        await RunAsync(method, call, request.Path);
    }

    private async Task RunAsync(Method? method, Call call, string path)
    {
        EtcdException? failure = null;
        try
        {
            if (method is null)
                throw EtcdException.Unimplemented($"unknown method {path}");
            if (member.Removed.IsCancellationRequested)
                throw EtcdException.Stopped();
            if (call.RequiresLeader && !member.HasLeader)
                throw EtcdException.NoLeader();
            using var onRemoval = method.Waits ? call.FailOn(EtcdException.Stopped, member.Removed) : default;
            using var onLoss = method.IsStream && call.RequiresLeader
                ? call.FailOn(EtcdException.NoLeader, member.LeaderLost)
                : default;
            using var onStop = method.IsStream ? call.FailOn(EtcdException.Stopped, stopping) : default;
            await method.RunAsync(call);
        }
        catch (EtcdException expected)
        {
            failure = expected;
        }
        catch (OperationCanceledException)
        {
            failure = stopping.IsCancellationRequested ? EtcdException.Stopped() : call.Cancelled();
        }
        catch (BadHttpRequestException malformed)
        {
            failure = new EtcdException(GrpcStatus.InvalidArgument, $"the request is malformed: {malformed.Message}");
        }
        catch (IOException)
        {
            // The client has left.
            return;
        }
#pragma warning disable CA1031 // A failed call must be logged and must not stop the node.
        catch (Exception unexpected)
#pragma warning restore CA1031
        {
            EtcdLog.CallFailed(log, path, unexpected);
            failure = new EtcdException(GrpcStatus.Internal, unexpected.Message);
        }

        await call.EndAsync(failure);
    }

    private async Task ShowAsync(string path, IFeatureCollection context)
    {
        var response = context.GetRequiredFeature<IHttpResponseFeature>();
        var page = pages.TryGetValue(path, out var write) ? await write() : _notFound;
        (response.StatusCode, response.Headers.ContentType) = (page.Status, page.ContentType);
        var body = context.GetRequiredFeature<IHttpResponseBodyFeature>().Writer;
        await body.WriteAsync(Encoding.UTF8.GetBytes(page.Text), CancellationToken.None);
    }
}
