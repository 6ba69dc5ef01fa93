using System.Diagnostics.Metrics;
using Microsoft.Extensions.Logging;
using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>
/// Times the pauses of a class, and logs the long ones. A pause lasts while the <see cref="ClassWorker"/> is busy, or
/// while the <see cref="ClassLeader"/> holds calls.
/// </summary>
internal sealed partial class PauseLog(KvStateMachine machine, bool keepsShadow, TimeProvider time, ILogger log)
{
    private static readonly TimeSpan _longPause = TimeSpan.FromSeconds(1);

    private readonly List<PauseCause> _causes = [];
    private long _beganAt;
    private bool _holdsCalls;

    /// <summary>Records each pause; <see langword="null"/>: nobody wants to know.</summary>
    public Histogram<double>? Seconds { get; set; }

    private string Label => LabelNames<PauseKind>.All[_causes.Max(cause => (int)cause.Kind)].Label;

    private string Advice =>
        !keepsShadow && _causes.Exists(cause => cause.Kind is PauseKind.Snapshot or PauseKind.Comparison)
            ? ". With the setting KeepShadow and twice the memory, snapshots and comparisons pause no call"
            : "";

    public void OnPausing(PauseCause cause)
    {
        if (_causes.Count == 0)
            _beganAt = time.GetTimestamp();
        if (!_causes.Contains(cause))
            _causes.Add(cause);
    }

    public void OnHolding(PauseCause cause)
    {
        _holdsCalls = true;
        OnPausing(cause);
    }

    public void OnAdmitting()
    {
        _holdsCalls = false;
        EndIfOver();
    }

    public void EndIfOver()
    {
        var state = machine.State.Class;
        if (_causes.Count == 0 || _holdsCalls || state.Object.Worker.IsBusy)
            return;
        var pause = time.GetElapsedTime(_beganAt);
        Seconds?.Record(pause.TotalSeconds, new KeyValuePair<string, object?>("cause", Label));
        if (pause > _longPause)
        {
            var causes = string.Join(" and ", _causes.Select(cause => cause.Text));
            LogPause(log, state.Name, pause.TotalSeconds, causes, state.Bytes / 1e6, Advice);
        }

        _causes.Clear();
    }

    [LoggerMessage(
        LogLevel.Warning,
        "the calls of {Class} have paused {Seconds:F1} s for {Causes}; its snapshot has {Size:F1} MB{Advice}")]
    private static partial void LogPause(
        ILogger logger, string @class, double seconds, string causes, double size, string advice);
}
