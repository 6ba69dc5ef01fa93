using Google.Protobuf;
using RaftKv.Etcd.Exit;
using RaftKv.Etcd.Users;
using RaftKv.Server;

namespace RaftKv.Etcd.Calls;

/// <summary>A method of the API, for gRPC and JSON alike.</summary>
/// <param name="Path">The path of a gRPC call, such as <c>/etcdserverpb.KV/Range</c>.</param>
/// <param name="JsonPaths">The paths of a JSON call, below <c>/v3/</c>.</param>
/// <param name="Parser">Decodes a request.</param>
/// <param name="IsStream">Whether there may be more than one response.</param>
/// <param name="RunAsync">Reads the requests and writes the responses.</param>
internal sealed record Method(
    string Path, string[] JsonPaths, MessageParser Parser, bool IsStream, Func<Call, Task> RunAsync)
{
    /// <summary>Whether a call may wait for changes without a time limit.</summary>
    public bool Waits { get; init; } = IsStream;

    /// <summary>
    /// Whether a call reserves room for an answer of any size before it runs. Only a few such calls run at a time. So a
    /// method whose answers are always small turns this off, and so does one that reserves what its request needs.
    /// </summary>
    public bool ReservesFirst { get; init; } = !IsStream;

    /// <summary>Whether the responses are changes for watchers, which have their own share of memory.</summary>
    public bool SendsEvents { get; init; }

    /// <summary>Whether a learner of etcd serves the method, at least for some requests.</summary>
    public bool ServesOnLearner { get; init; }

    /// <summary>Whether a member answers before it has found a leader, unless the caller needs a login.</summary>
    public bool ServesAlone { get; init; }

    /// <summary>The condition that the member needs for this call.</summary>
    public MemberNeed Needs { get; init; }

    /// <summary>The first <see cref="Call.Action"/>. The service adds details when it has read the request.</summary>
    public string? Action { get; init; }

    /// <summary>Creates a method with one request and one response.</summary>
    /// <param name="path">The path of a gRPC call.</param>
    /// <param name="jsonPaths">The paths of a JSON call, separated by spaces.</param>
    /// <param name="parser">Reads the request.</param>
    /// <param name="permit">Throws if the user may not do what the request asks for.</param>
    /// <param name="answer">Answers the request.</param>
    public static Method Unary<TRequest, TResponse>(
        string path, string jsonPaths, MessageParser<TRequest> parser, Action<Access, TRequest> permit,
        Func<TRequest, Call, ValueTask<TResponse>> answer)
        where TRequest : class, IMessage<TRequest>
        where TResponse : IMessage<TResponse> =>
        SelfChecking(path, jsonPaths, parser, (request, call) =>
        {
            if (call.Access is { } access)
                permit(access, request);
            return answer(request, call);
        });

    /// <summary>Creates a method with one request and one response, which needs no login or checks it itself.</summary>
    public static Method SelfChecking<TRequest, TResponse>(
        string path, string jsonPaths, MessageParser<TRequest> parser,
        Func<TRequest, Call, ValueTask<TResponse>> answer)
        where TRequest : class, IMessage<TRequest>
        where TResponse : IMessage<TResponse> =>
        new(path, Split(jsonPaths), parser, IsStream: false, async call =>
            call.Write(await answer(await call.ReadAsync(parser) ?? throw NoRequest(call), call)))
        {
            ReservesFirst = !SmallResponses.Types.Contains(typeof(TResponse)),
        };

    /// <summary>
    /// Creates a method with one request, which checks the permissions and writes its response itself, also in chunks.
    /// </summary>
    public static Method Chunked<TRequest>(
        string path, string jsonPaths, MessageParser<TRequest> parser, Func<TRequest, Call, Task> answer)
        where TRequest : class, IMessage<TRequest>
    {
        return new(path, Split(jsonPaths), parser, IsStream: false, call =>
        {
            // A real call has its request already. Then it needs no further state while it waits for the answer.
            var reading = call.ReadAsync(parser);
            return reading.IsCompletedSuccessfully ? AnswerAsync(reading.Result, call) : ReadFirstAsync(reading, call);
        });

        Task AnswerAsync(TRequest? request, Call call) => answer(request ?? throw NoRequest(call), call);

        async Task ReadFirstAsync(ValueTask<TRequest?> reading, Call call) => await AnswerAsync(await reading, call);
    }

    /// <summary>Creates a method with many requests or responses. It checks the permissions itself.</summary>
    public static Method Stream(string path, string jsonPaths, MessageParser parser, Func<Call, Task> run) =>
        new(path, Split(jsonPaths), parser, IsStream: true, run);

    /// <summary>Marks the methods of a service whose work the leader does, unless a method needs more.</summary>
    public static IEnumerable<Method> AtLeader(params Method[] methods) =>
        methods.Select(method => method.Needs == MemberNeed.None ? method with { Needs = MemberNeed.Leader } : method);

    /// <summary>Permits a request to every user.</summary>
    public static void ForEveryUser<T>(Access access, T request)
    {
        if (!access.Exists)
            throw EtcdException.Denied();
    }

    /// <summary>Permits a request to administrators only.</summary>
    public static void ForAdministrators<T>(Access access, T request) => access.RequireRoot();

    /// <summary>The failure of a call that has ended before its request.</summary>
    public static EtcdException NoRequest(Call call) => call.Cancellation.IsCancellationRequested
        ? call.Cancelled
        : new EtcdException(GrpcStatus.Internal, "the call has no request");

    private static string[] Split(string paths) => paths.Split(' ', StringSplitOptions.RemoveEmptyEntries);
}
