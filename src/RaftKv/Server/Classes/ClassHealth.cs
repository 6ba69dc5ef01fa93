using Microsoft.Extensions.Logging;
using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>Tells the operator about a class: in the log, the health check and the status.</summary>
internal sealed partial class ClassHealth
{
    /// <summary>The name of the health check.</summary>
    public const string Check = "class";

    /// <summary>The least time between two lines about one method, because a caller may repeat a bad call.</summary>
    private static readonly TimeSpan _logInterval = TimeSpan.FromSeconds(1);

    private readonly Replica<KvResult> _replica;
    private readonly KvStateMachine _machine;
    private readonly ClassMemory _room;
    private readonly TimeProvider _time;
    private readonly IHostedClass _class;
    private readonly ILogger _log;
    private readonly Dictionary<KvKey, long> _loggedAt = [];
    private readonly Dictionary<KvKey, long> _timerLoggedAt = [];
    private readonly LogIndex? _acceptedThrough;
    private int _versionWithoutWayBack;
    private int _versionOfWarnings;
    private string? _loggedShadowProblem;
    private (int Version, bool Differs, string? SnapshotProblem, long MemoryBytes, bool IsShort) _logged;

    public ClassHealth(
        KvOptions options, Replica<KvResult> replica, KvStateMachine machine, ClassMemory room, TimeProvider time,
        ILogger log)
    {
        _replica = replica;
        _machine = machine;
        _room = room;
        _time = time;
        _class = options.Class!;
        _log = log;
        _acceptedThrough = options.ClassServing.AcceptsReplay ? replica.Raft.LastIndex : null;
        if (_acceptedThrough is not null)
            State.Comparison.Difference = null;
        State.Threw += Threw;
        State.Ran += LogTimers;
    }

    /// <summary>The failure of the health check; <see langword="null"/> if it passes.</summary>
    public string? Fault => OwnDifference ?? SnapshotFault;

    /// <summary>The exceptions of methods that have become answers. Any thread may read it.</summary>
    public long Exceptions { get; private set; }

    /// <inheritdoc cref="IHostedClass.WarningsOf"/>
    public IReadOnlyList<string> Warnings { get; private set; } = [];

    public string? OwnDifference => State.Comparison.Difference is var (leader, location, _)
        ? $"{State.Name} on {Self.Name} "
            + (leader == NodeId.None ? "" : $"differs from {(leader == Self ? "its own first run" : leader.Name)} in ")
            + $"{location}, so it answers no call. The class is not deterministic, or "
            + (State.HasVersion
                ? "a change of its code is not behind Replicated.Version"
                : "its code has changed: start the old code, or run `raftkv client trust ID`")
        : null;

    public string? ShadowWarning => State.Object.ShadowProblem is { } problem
        ? $"{State.Name} has dropped its shadow, so calls pause for snapshots and comparisons until a restart: "
            + problem
        : null;

    public string? SnapshotFault => State.Object.SnapshotProblem is { } problem
        ? $"no snapshot of {State.Name} can replace the log: {problem}. Let a command correct the state"
        : null;

    private NodeId Self => _replica.Raft.Id;

    private ClassState State => _machine.State.Class;

    /// <summary>Why a call must not make the log longer; <see langword="null"/> if it may.</summary>
    public string? WhyLogIsFull(KvRequest call) =>
        _replica.Snapshots is var snapshots && snapshots.LogBytes >= snapshots.MaxLogBytes
        && SnapshotFault is { } fault && !_class.FreesMemory(call)
            ? $"only commands with [FreesMemory] are accepted, because {fault}"
            : null;

    /// <summary>Warns once if the code of the version in force could not load this program's snapshots.</summary>
    public void WarnIfNoWayBack()
    {
        var version = State.Version.Number;
        if (State.Object.OldestReader <= version || version == _versionWithoutWayBack)
            return;
        _versionWithoutWayBack = version;
        LogNoWayBack(_log, State.Name, version);
    }

    /// <summary>Renews the <see cref="Warnings"/> once for each version in force, and logs them.</summary>
    public void WarnOfVersion()
    {
        if (State.Version.Number == _versionOfWarnings)
            return;
        _versionOfWarnings = State.Version.Number;
        Warnings = [.. _class.WarningsOf(State.Version).Select(warning => $"{State.Name}: {warning}")];
        foreach (var warning in Warnings)
            LogWarning(_log, warning);
    }

    private void Threw(KvRequest request, Exception failure)
    {
        Exceptions++;
        if (MayLog(_loggedAt, request.Key))
            LogException(_log, request.Key.Quoted(), State.Name, Exceptions, failure);
    }

    /// <summary>Logs what no caller is told of a timer. Each dropped one is logged, because its work is lost.</summary>
    private void LogTimers(KvRequest request, CallOutcome outcome)
    {
        foreach (var (timer, hasRun, remark) in outcome.Timers ?? [])
        {
            if (remark is not null && (!hasRun || MayLog(_timerLoggedAt, timer.Call.Key)))
                LogTimer(_log, timer.Number, timer.Call.Key.Quoted(), State.Name, remark);
        }
    }

    private bool MayLog(Dictionary<KvKey, long> loggedAt, KvKey method)
    {
        if (loggedAt.TryGetValue(method, out var last) && _time.GetElapsedTime(last) < _logInterval)
            return false;
        loggedAt[method] = _time.GetTimestamp();
        return true;
    }

    public void OnApplied(LogIndex index)
    {
        if (index <= _acceptedThrough)
            State.Comparison.Difference = null;
        LogChanges();
    }

    public void LogChanges()
    {
        if (State.Object.ShadowProblem != _loggedShadowProblem && ShadowWarning is { } warning)
            LogWarning(_log, warning);
        _loggedShadowProblem = State.Object.ShadowProblem;
        if (State.Version.Number != _logged.Version)
            LogVersion(_log, State.Version.Number, State.Name);
        var differs = State.Comparison.Difference is not null;
        if (differs && !_logged.Differs)
            LogFault(_log, OwnDifference!);
        if (State.Object.SnapshotProblem != _logged.SnapshotProblem && SnapshotFault is { } fault)
            LogFault(_log, fault);
        var isShort = State.MemoryBytes == _logged.MemoryBytes ? _logged.IsShort : _room.WarningOfSize is not null;
        if (isShort && !_logged.IsShort && _room.WarningOfSize is { } shortage)
            LogWarning(_log, shortage);
        _logged = (State.Version.Number, differs, State.Object.SnapshotProblem, State.MemoryBytes, isShort);
    }

    [LoggerMessage(LogLevel.Information, "version {Version} of {Class} is in force")]
    private static partial void LogVersion(ILogger logger, int version, string @class);

    [LoggerMessage(LogLevel.Warning, "the method {Method} of {Class} has thrown; exceptions so far: {Count}")]
    private static partial void LogException(
        ILogger logger, string method, string @class, long count, Exception failure);

    [LoggerMessage(LogLevel.Warning, "timer {Number} for the method {Method} of {Class} {Remark}")]
    private static partial void LogTimer(ILogger logger, long number, string method, string @class, string remark);

    [LoggerMessage(
        LogLevel.Warning,
        "this code of {Class} has deleted members of version {Version}, which is in force. After its next snapshot, "
        + "this server cannot go back to the older program, and a server with that program stops if it gets the "
        + "snapshot")]
    private static partial void LogNoWayBack(ILogger logger, string @class, int version);

    [LoggerMessage(LogLevel.Error, "{Fault}")]
    private static partial void LogFault(ILogger logger, string fault);

    [LoggerMessage(LogLevel.Warning, "{Warning}")]
    private static partial void LogWarning(ILogger logger, string warning);
}
