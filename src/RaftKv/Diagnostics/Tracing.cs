using System.Diagnostics;
using System.Text;

namespace RaftKv.Diagnostics;

/// <summary>
/// Spans that show where a request spends its time. Nothing is measured unless a listener, such as OpenTelemetry, wants
/// to see the request.
/// </summary>
public static class Tracing
{
    /// <summary>The name of the <see cref="ActivitySource"/>.</summary>
    public const string SourceName = "RaftKv";

    /// <summary>The tag with the method of a replicated class.</summary>
    private const string MethodTag = "raftkv.method";

    /// <summary>A server names a span before it knows whether the class has the method.</summary>
    private const int LongestMethod = 200;

    /// <summary>The length of an id in the format of W3C Trace Context.</summary>
    private const int IdBytes = 55;

    /// <summary>The longest <c>tracestate</c> that W3C Trace Context wants everybody to pass on.</summary>
    private const int LongestState = 512;

    private static readonly ActivitySource _source = new(SourceName);

    /// <summary>Takes the place of the process's source on this thread. Only the simulator sets it.</summary>
    [field: ThreadStatic]
    internal static SimulatedTracing? Substitute { get; set; }

    /// <summary>Whether anybody may want to see a request.</summary>
    internal static bool IsWanted => Source.HasListeners();

    private static ActivitySource Source => Substitute?.Source ?? _source;

    /// <summary>The id under which another process continues a span.</summary>
    internal static string? IdOf(Activity span) => Substitute is { } simulated ? simulated.IdOf(span) : span.Id;

    /// <summary>Starts a span.</summary>
    /// <param name="name">What it measures.</param>
    /// <param name="kind">Which side of a request it belongs to.</param>
    /// <param name="parent">The span around it. Default: the caller's current one.</param>
    /// <returns>The span; <see langword="null"/> if nobody wants to see it.</returns>
    internal static Activity? Start(string name, ActivityKind kind, ActivityContext parent = default)
    {
        var current = Activity.Current;
        // Work may outlive its request, and the setter below ignores an activity that has ended.
        var context = current is { IsStopped: true } ? ExecutionContext.Capture() : null;
        var span = Source.StartActivity(name, kind, parent);
        // Many requests take turns on a loop, so none of them is the current one there.
        if (context is null)
            Activity.Current = current;
        else
            ExecutionContext.Restore(context);
        return span is { Recorded: true } ? span : null;
    }

    /// <summary>
    /// Starts the span of a client's call, and makes it the current one for the rest of an async method. If the client
    /// has not sampled its trace, the span is not recorded, and keeps the call's operations from starting traces.
    /// </summary>
    internal static Activity? Enter(string name, ActivityContext parent) =>
        Source.StartActivity(name, ActivityKind.Server, parent);

    /// <summary>Reads the two headers of W3C Trace Context. A state that is too long is left out.</summary>
    internal static bool TryParse(string? parent, string? state, out ActivityContext context) =>
        ActivityContext.TryParse(parent, IfShort(state), isRemote: true, out context);

    /// <summary>The <c>tracestate</c> that goes with <see cref="IdOf"/>; <see langword="null"/>: none.</summary>
    internal static string? StateOf(Activity span) => IfShort(span.TraceStateString);

    /// <summary>Leaves the caller's trace for the rest of an async method, and for the work that it starts.</summary>
    internal static void LeaveTrace()
    {
        if (Activity.Current is not null)
            Activity.Current = null;
    }

    /// <summary>Starts a span for a step of a request on its server. It names the request's method, too.</summary>
    internal static Activity? StartStep(string name, Activity request) =>
        Start(name, ActivityKind.Internal, request.Context)?.WithMethod(request.GetTagItem(MethodTag) as string);

    /// <summary>Adds the method of a replicated class to the shown name and the tags of a span.</summary>
    /// <param name="span">The span.</param>
    /// <param name="method">The method; <see langword="null"/> if the request is for no class.</param>
    internal static Activity WithMethod(this Activity span, string? method)
    {
        if (method is null || method.Length > LongestMethod || method.Any(char.IsControl))
            return span;
        span.DisplayName = $"{span.OperationName} {method}";
        return span.SetTag(MethodTag, method);
    }

    /// <summary>Continues a trace from another process.</summary>
    /// <param name="parent">The <see cref="Activity.Id"/> of the span there.</param>
    /// <param name="state">Its <see cref="StateOf"/>.</param>
    internal static Activity? Continue(ReadOnlySpan<byte> parent, ReadOnlySpan<byte> state) =>
        IsWanted && parent.Length == IdBytes
        && TryParse(Encoding.ASCII.GetString(parent), Encoding.ASCII.GetString(state), out var context)
            ? Start("serve", ActivityKind.Server, context)
            : null;

    private static string? IfShort(string? state) => state is { Length: > 0 and <= LongestState } ? state : null;
}
