using System.Diagnostics.Metrics;
using System.Linq.Expressions;
using Microsoft.Extensions.Logging;
using RaftKv.KeyValue;

namespace RaftKv.Classes;

/// <summary>Gives <see cref="Replicated"/> its answers on this thread, until it is disposed.</summary>
internal sealed class CallContext : IDisposable
{
    /// <summary>The least delay of a timer that a timer sets. Otherwise it could write entries without end.</summary>
    private const int RepetitionMs = 100;

    private readonly CallContext? _outer = Current;

    public CallContext(int version)
    {
        Version = version;
        Current = this;
    }

    [field: ThreadStatic]
    public static CallContext? Current { get; private set; }

    /// <summary>The context of a command.</summary>
    public static CallContext Command => Current is { Version: > 0, Request.IsReadOnly: false } context
        ? context
        : throw new InvalidOperationException(
            "Only a command on a server has the time, chance and timers, and only while a [ClassVersion] is in force. "
            + "A query must use what commands have stored. In a unit test, use ReplicatedTestStore.");

    public int Version { get; }

    /// <summary>The object on which a method runs; <see langword="null"/> while one is created or stored.</summary>
    public ClassInstance? Instance { get; init; }

    public KvRequest? Request { get; init; }

    public CallInput Input { get; init; }

    public LogRandom Random => field ??= new LogRandom(Input);

    public (ILogger Logger, Meter Meter)? Telemetry => Input.IsReplay ? null : Instance?.Class.Telemetry;

    /// <inheritdoc cref="Replicated.CallAt"/>
    public long CallAt(DateTimeOffset time, Expression<Action> call)
    {
        var replicated = Instance!.Class;
        if (call.Body is not MethodCallExpression { Object: { } target } body
            || !ReferenceEquals(CallExpressions.Evaluate(target), Instance.Value)
            || replicated.Find(body.Method) is not { IsQuery: false } method)
        {
            throw new ArgumentException(
                $"'{call}' must be one call of a command or a [Timer] method of {replicated.Name}.", nameof(call));
        }

        var dueMs = time.ToUnixTimeMilliseconds() + (time.UtcTicks % TimeSpan.TicksPerMillisecond > 0 ? 1 : 0);
        if (LeaderCalls.Include(Request!))
            dueMs = Math.Max(dueMs, Input.TimeMs + RepetitionMs);
        var request = method.Encode([.. body.Arguments.Select(CallExpressions.Evaluate)], Instance.Rules);
        return Instance.Timers.Add(dueMs, request);
    }

    public void Dispose() => Current = _outer;
}
