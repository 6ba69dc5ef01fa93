using System.Runtime.CompilerServices;

namespace RaftKv.Etcd.Calls;

/// <summary>
/// Await it to continue on another thread. Callers that arrive while that thread is busy cross together, because waking
/// a thread costs more than a read.
/// </summary>
/// <param name="schedule">Runs an action on the other thread.</param>
internal sealed class Crossing(Action<Action> schedule) : ICriticalNotifyCompletion
{
    private readonly Lock _gate = new();
    private List<Action> _waiting = [];
    private List<Action>? _spare;
    private Action? _runAll;

    public bool IsCompleted => false;

    public Crossing GetAwaiter() => this;

    public void GetResult()
    {
    }

    public void OnCompleted(Action continuation) => Post(continuation);

    public void UnsafeOnCompleted(Action continuation) => Post(continuation);

    /// <summary>Runs an action on the other thread, without waiting for it.</summary>
    public void Post(Action action)
    {
        lock (_gate)
        {
            _waiting.Add(action);
            if (_waiting.Count > 1)
                return;
        }

        schedule(_runAll ??= RunAll);
    }

    private void RunAll()
    {
        List<Action> actions;
        lock (_gate)
            (actions, _waiting, _spare) = (_waiting, _spare ?? [], null);
        actions.ForEach(action => action());
        actions.Clear();
        lock (_gate)
            _spare = actions;
    }
}
