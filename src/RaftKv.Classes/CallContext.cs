using System.Diagnostics.Metrics;
using System.Linq.Expressions;
using Microsoft.Extensions.Logging;
using RaftKv.KeyValue;

namespace RaftKv.Classes;

/// <summary>Gives <see cref="Replicated"/> its answers on this thread, until it is disposed.</summary>
internal sealed partial class CallContext : IDisposable
{
    /// <summary>Marks an exception. A type of its own would change what callers and logged results see.</summary>
    private const string NoCommandKey = "RaftKv.NoCommand";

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
        : throw NoCommand();

    /// <summary>The context that has the time and chance: that of a command, or of a constructor's run.</summary>
    public static CallContext WithChance => Current is { IsMadeUp: true } context ? context : Command;

    public int Version { get; }

    /// <summary>The object on which a method runs; <see langword="null"/> while one is created or stored.</summary>
    public ClassInstance? Instance { get; init; }

    public KvRequest? Request { get; init; }

    public CallInput Input { get; init; }

    /// <summary>Whether a value has lost a comparer; see <see cref="Json.StoredFormat.DropsComparers"/>.</summary>
    public bool HasDroppedComparer { get; set; }

    /// <summary>Whether a result has lost a comparer that has no stored name.</summary>
    public bool HasUnknownComparer { get; set; }

    public LogRandom Random => field ??= new LogRandom(Input);

    public (ILogger Logger, Meter Meter)? Telemetry => Input.IsReplay ? null : Instance?.Class.Telemetry;

    /// <summary>Whether the time and chance are made up, for constructors that only the serializer runs.</summary>
    private bool IsMadeUp { get; init; }

    /// <summary>Whether a failure says that code outside a command has asked for the time, chance or timers.</summary>
    public static bool IsNoCommand(Exception? failure) => failure?.Data.Contains(NoCommandKey) == true;

    /// <summary>
    /// Lets initializers use the time and chance while a value is read. The stored fields then replace what they got.
    /// </summary>
    /// <returns><see langword="null"/> in a command, whose own time and chance they get.</returns>
    public static CallContext? ForReading() =>
        Current is { Version: > 0, Request.IsReadOnly: false } or { IsMadeUp: true } ? null : ForSample(0);

    /// <summary>Gives each number its own time and chance, so that samples show which fields depend on those.</summary>
    public static CallContext ForSample(int number)
    {
        // The times differ in each part of a date.
        var time = DateTimeOffset.UnixEpoch + (number * new TimeSpan(400, 1, 1, 1, 1));
        return new CallContext(Replicated.Version)
        {
            Input = new CallInput(0, time.ToUnixTimeMilliseconds(), Seed: (ulong)number),
            IsMadeUp = true,
        };
    }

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
        // The timer is state, which servers of all releases must agree on.
        HasDroppedComparer = false;
        var request = method.Encode([.. body.Arguments.Select(CallExpressions.Evaluate)], Instance.Rules.AsLogged);
        if (HasDroppedComparer)
            LogDroppedComparer(Replicated.Logger, method);
        if (Input.ChecksTimers && Instance.Rules.Has(method) && WhyUnfit(method, request) is { } problem)
            throw new ArgumentException($"The timer does not fit {method}: {problem}.", nameof(call));
        return Instance.Timers.Add(dueMs, request);
    }

    public void Dispose() => Current = _outer;

    [LoggerMessage(
        LogLevel.Error,
        "an argument of the timer for {Method} loses its comparer, because it is a view or a frozen collection behind "
        + "an interface. Pass a HashSet or a Dictionary, or declare the frozen type")]
    private static partial void LogDroppedComparer(ILogger logger, ClassMethod method);

    private static InvalidOperationException NoCommand() => new(
        "Only a command on a server has the time, chance and timers, and only while a [ClassVersion] is in force. "
        + "A query must use what commands have stored. In a unit test, use ReplicatedTestStore.")
    {
        Data = { [NoCommandKey] = true },
    };

    private string? WhyUnfit(ClassMethod method, KvRequest request)
    {
        // The constructors of the arguments must not take random numbers from the command.
        using var checking = new CallContext(Version);
        try
        {
            method.Check(request, Instance!.Rules);
            return null;
        }
        catch (Exception unfit) when (unfit is InvalidDataException or NotSupportedException
            && !LocalFailures.Include(unfit))
        {
            return unfit.Message;
        }
    }
}
