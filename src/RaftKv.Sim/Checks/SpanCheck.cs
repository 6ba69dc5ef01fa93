using System.Diagnostics;
using RaftKv.Diagnostics;
using RaftKv.KeyValue;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Checks;

/// <summary>
/// Traces the requests of one run. Each span of a server must continue the trace of a client, and name the same method
/// of a class. A request's span must name a method exactly if the request is for a class.
/// </summary>
internal sealed class SpanCheck : IDisposable
{
    public const string Property = "a trace follows its request";

    private const string MethodTag = "raftkv.method";

    private readonly SimWorld _world;
    private readonly ActivitySource _source = new("RaftKv.Sim");
    private readonly ActivityListener _listener;

    // The spans of the clients that have reached a server, and the ids under which they have travelled.
    private readonly Dictionary<Activity, string> _ids = [];
    private readonly Dictionary<ActivityTraceId, Activity> _requests = [];

    /// <summary>Traces all requests on this thread until it is disposed.</summary>
    public SpanCheck(SimWorld world)
    {
        _world = world;
        _listener = new ActivityListener
        {
            ShouldListenTo = source => source == _source,
            Sample = (ref _) => ActivitySamplingResult.AllDataAndRecorded,
            ActivityStopped = Check,
        };
        ActivitySource.AddActivityListener(_listener);
        Tracing.Substitute = new SimulatedTracing(_source, IdOf);
    }

    /// <summary>Begins a span of a client's own program, in which its next calls are made.</summary>
    /// <returns>Null if the run has no traces.</returns>
    public static Activity? BeginCaller() => Tracing.Substitute?.Source.StartActivity("caller");

    public void Dispose()
    {
        Tracing.Substitute = null;
        _listener.Dispose();
        _source.Dispose();
    }

    private static string? MethodOf(Activity span) => span.GetTagItem(MethodTag) as string;

    /// <summary>The runtime's own ids are random, and the bytes of each message are a part of the trace hash.</summary>
    private string IdOf(Activity span)
    {
        if (span.Kind != ActivityKind.Client)
            return $"00-{span.TraceId}-{span.ParentSpanId}-01";
        if (_ids.TryGetValue(span, out var known))
            return known;
        var number = _ids.Count + 1;
        _requests.Add(ActivityTraceId.CreateFromString($"{number:x32}"), span);
        return _ids[span] = $"00-{number:x32}-{number:x16}-01";
    }

    private void Check(Activity span)
    {
        var method = MethodOf(span);
        if (span.DisplayName != $"{span.OperationName} {method}".TrimEnd())
            Fail(span, $"has the method '{method}'");
        if (span.Kind == ActivityKind.Client)
        {
            var isOfClass = span.OperationName is nameof(KvOperation.Call) or nameof(KvOperation.Query);
            if (isOfClass != (method is not null))
                Fail(span, isOfClass ? "names no method" : "names a method, but is for no class");
        }
        else if (_requests.TryGetValue(span.TraceId, out var request))
        {
            if (MethodOf(request) != method)
                Fail(span, $"belongs to the request '{request.DisplayName}'");
        }
        else if (span.Kind == ActivityKind.Server)
        {
            Fail(span, "continues a trace that no client has begun");
        }
    }

    private void Fail(Activity span, string problem) =>
        _world.Fail(Property, $"the span '{span.DisplayName}' {problem}");
}
