namespace RaftKv.Etcd.Connections;

/// <summary>Requests that wait for memory, in the order of their arrival. Any thread may use this class.</summary>
/// <remarks>The first one polls, because memory becomes free in many places and without an event.</remarks>
internal sealed class WaitingLine(TimeProvider time, TimeSpan timeout)
{
    private readonly Lock _gate = new();
    private readonly LinkedList<TaskCompletionSource> _turns = [];

    public bool IsEmpty
    {
        get
        {
            lock (_gate)
                return _turns.Count == 0;
        }
    }

    /// <summary>Waits for the earlier requests, and then for the memory.</summary>
    /// <param name="tryTake">Takes the memory if it is free.</param>
    /// <param name="mayFitLater">Says after a failed attempt whether waiting can help.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <returns>False if the request must be refused.</returns>
    public async Task<bool> WaitAsync(Func<bool> tryTake, Func<bool> mayFitLater, CancellationToken cancellationToken)
    {
        var began = time.GetTimestamp();
        var turn = Enter();
        try
        {
            // This wait needs no timer, because the earlier requests have earlier deadlines.
            using var onCancel = cancellationToken.Register(() => turn.Value.TrySetCanceled(cancellationToken));
            await turn.Value.Task;
            while (!tryTake())
            {
                if (time.GetElapsedTime(began) >= timeout || !mayFitLater())
                    return false;
                await Task.Delay(PortConnection.PollInterval, time, cancellationToken);
            }

            return true;
        }
        finally
        {
            Leave(turn);
        }
    }

    private LinkedListNode<TaskCompletionSource> Enter()
    {
        var turn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_gate)
        {
            if (_turns.Count == 0)
                turn.SetResult();
            return _turns.AddLast(turn);
        }
    }

    private void Leave(LinkedListNode<TaskCompletionSource> turn)
    {
        lock (_gate)
        {
            _turns.Remove(turn);
            _turns.First?.Value.TrySetResult();
        }
    }
}
