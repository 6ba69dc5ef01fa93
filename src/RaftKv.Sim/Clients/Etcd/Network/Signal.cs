namespace RaftKv.Sim.Clients.Etcd;

/// <summary>Wakes whoever waits for a condition to change. Each waiter continues on its own loop.</summary>
internal sealed class Signal
{
    private TaskCompletionSource? _next;

    public Task WaitAsync() => (_next ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;

    public void Set()
    {
        var waiting = _next;
        _next = null;
        waiting?.SetResult();
    }
}
