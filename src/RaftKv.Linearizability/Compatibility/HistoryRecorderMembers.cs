using System.ComponentModel;
using RaftKv.Linearizability.Online;

namespace RaftKv.Linearizability;

public sealed partial class HistoryRecorder<TInput, TOutput>
{
#pragma warning disable CS0618
    private readonly IHistoryWatcher<TInput, TOutput>? _watcher;
#pragma warning restore CS0618

    /// <summary>Creates a recorder that passes each event on, with the operation's number as the process.</summary>
    [Obsolete("Record the history, and call Checker.Check.")]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public HistoryRecorder(IHistoryWatcher<TInput, TOutput>? watcher) => _watcher = watcher;

    /// <summary>Removes all operations.</summary>
    [Obsolete("Create a new recorder.")]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void Clear() => _operations.Clear();

    partial void OnChanged(int index)
    {
        var (operation, phase) = _operations[index];
        if (phase == Phase.Open)
            _watcher?.Invoke(index, operation.Input);
        else if (phase == Phase.Returned)
            _watcher?.Return(index, operation.Outcome.Value!);
        else if (phase == Phase.Lost)
            _watcher?.Unknown(index);
        else
            _watcher?.Discard(index);
    }
}
