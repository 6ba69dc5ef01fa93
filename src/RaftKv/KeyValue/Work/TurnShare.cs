namespace RaftKv.KeyValue;

/// <summary>
/// The part of a <see cref="TurnBudget"/> for one kind of work. When it is used up, callers wait for a later turn. They
/// wait in queues that take turns, so a connection with many requests does not hold up the others.
/// </summary>
internal sealed class TurnShare(TurnBudget budget, Action<Action> postTurn)
{
    private readonly Queue<Queue<Action>> _queues = [];
    private readonly Queue<Action> _commonQueue = [];
    private long _spent;
    private long _turn;

    /// <summary>Schedules the next turn. The simulator lets time pass, so writes come between two slices.</summary>
    public Action<Action> PostTurn { get; set; } = postTurn;

    /// <summary>Whether a slice may begin in this turn.</summary>
    public bool HasRoom => _spent < budget.SliceWork;

    /// <summary>The number of callers that wait for a later turn.</summary>
    public int Waiting { get; private set; }

    public TurnBudget.Slice BeginSlice() => new(budget, this);

    /// <summary>Charges work that is done.</summary>
    public void Spend(long work)
    {
        if (!HasRoom)
            return;
        var turn = budget.TurnNumber();
        _spent = turn == _turn ? _spent + work : work;
        _turn = turn;
        if (!HasRoom)
            PostTurn(Renew);
    }

    /// <summary>Runs an action as soon as there is room, which may be at once.</summary>
    /// <param name="action">The action.</param>
    /// <param name="queue">The queue of the caller's connection; <see langword="null"/>: a common one.</param>
    public void WhenRoom(Action action, Queue<Action>? queue = null)
    {
        if (HasRoom)
        {
            action();
            return;
        }

        queue ??= _commonQueue;
        queue.Enqueue(action);
        Waiting++;
        if (queue.Count == 1)
            _queues.Enqueue(queue);
    }

    /// <summary>Like <see cref="WhenRoom"/>, for a caller on the loop that awaits the room.</summary>
    public Task WaitAsync(Queue<Action>? queue = null)
    {
        var room = new TaskCompletionSource();
        WhenRoom(room.SetResult, queue);
        return room.Task;
    }

    /// <summary>Ends early, and without an exception, if the token is cancelled on the loop.</summary>
    public async Task WaitUnlessCancelledAsync(Queue<Action>? queue, CancellationToken cancellationToken)
    {
        var ended = new TaskCompletionSource();
        using var onCancel = cancellationToken.Register(End);
        WhenRoom(End, queue);
        await ended.Task;

        void End() => ended.TrySetResult();
    }

    private void Renew()
    {
        _spent = 0;
        while (HasRoom && _queues.TryDequeue(out var queue))
        {
            var action = queue.Dequeue();
            Waiting--;
            if (queue.Count > 0)
                _queues.Enqueue(queue);
            action();
        }
    }
}
