using Microsoft.Extensions.Logging;
using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>Logs each long pause in which the commands of a class wait for its <see cref="ClassWorker"/>.</summary>
internal sealed partial class PauseLog(KvStateMachine machine, bool keepsShadow, TimeProvider time, ILogger log)
{
    private static readonly TimeSpan _longPause = TimeSpan.FromSeconds(1);

    private readonly List<string> _causes = [];
    private long _beganAt;

    private string Advice =>
        !keepsShadow && _causes.Exists(cause => cause is ClassObject.SnapshotCause or ClassObject.SurveyCause)
            ? ". With the setting KeepShadow and twice the memory, snapshots and comparisons pause no call"
            : "";

    public void OnPausing(string cause)
    {
        if (_causes.Count == 0)
            _beganAt = time.GetTimestamp();
        if (cause.Length > 0 && !_causes.Contains(cause))
            _causes.Add(cause);
    }

    public void OnIdle()
    {
        var pause = time.GetElapsedTime(_beganAt);
        var state = machine.State.Class;
        if (_causes.Count > 0 && pause > _longPause)
            LogPause(log, state.Name, pause.TotalSeconds, string.Join(" and ", _causes), state.Bytes / 1e6, Advice);
        _causes.Clear();
    }

    [LoggerMessage(
        LogLevel.Warning,
        "the calls of {Class} have paused {Seconds:F1} s for {Causes}; its snapshot has {Size:F1} MB{Advice}")]
    private static partial void LogPause(
        ILogger logger, string @class, double seconds, string causes, double size, string advice);
}
