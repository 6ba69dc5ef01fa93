namespace RaftKv.Linearizability;

/// <summary>
/// Records a history while it happens. An operation that never returns has an unknown outcome. Not thread-safe.
/// </summary>
public sealed partial class HistoryRecorder<TInput, TOutput>
{
    private readonly List<(Operation<TInput, TOutput> Operation, Phase Phase)> _operations = [];

    /// <summary>Creates a recorder with an empty history.</summary>
    public HistoryRecorder()
    {
    }

    private enum Phase
    {
        Open,
        Returned,
        Lost,
        Discarded,
    }

    /// <summary>Records a call.</summary>
    /// <returns>The operation's number, for <see cref="Return"/> or <see cref="Discard"/>.</returns>
    public int Call(int client, TInput input, long time)
    {
        _operations.Add((new Operation<TInput, TOutput>(client, input, time), Phase.Open));
        OnChanged(_operations.Count - 1);
        return _operations.Count - 1;
    }

    /// <summary>Records the answer of an open operation.</summary>
    public void Return(int operation, TOutput output, long time)
    {
        var call = Open(operation);
        Close(operation, new(call.Client, call.Input, output, call.Call, time), Phase.Returned);
    }

    /// <summary>Records that the outcome of an open operation will never be known.</summary>
    public void Lose(int operation) => Close(operation, Open(operation), Phase.Lost);

    /// <summary>Removes an open operation that certainly did not take effect and never will.</summary>
    public void Discard(int operation) => Close(operation, Open(operation), Phase.Discarded);

    /// <summary>The history so far. Open operations have an unknown outcome.</summary>
    public IReadOnlyList<Operation<TInput, TOutput>> ToHistory()
    {
        var history = new List<Operation<TInput, TOutput>>(_operations.Count);
        foreach (var (operation, phase) in _operations)
        {
            if (phase != Phase.Discarded)
                history.Add(operation);
        }

        return history.ToArray();
    }

    /// <summary>The calls that <see cref="Discard"/> has removed.</summary>
    internal IReadOnlyList<Operation<TInput, TOutput>> Discarded() =>
        [.. _operations.Where(each => each.Phase == Phase.Discarded).Select(each => each.Operation)];

    private void Close(int index, Operation<TInput, TOutput> operation, Phase phase)
    {
        _operations[index] = (operation, phase);
        OnChanged(index);
    }

    partial void OnChanged(int index);

    private Operation<TInput, TOutput> Open(int operation) => _operations[operation] is (var call, Phase.Open)
        ? call
        : throw new InvalidOperationException($"Operation {operation} is no longer open.");
}
