using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>
/// Memory for the turns of all replicas of a node. Only one of them has a turn at a time. If each had its own memory,
/// most turns of a node with many idle groups would wait for memory that is not in the processor's cache.
/// </summary>
internal sealed class TurnMemory
{
    private readonly Stack<List<Input>> _free = [];

    /// <summary>The effects of the present turn.</summary>
    public Effects Effects { get; } = new();

    /// <summary>Returns an empty list for the inputs of a replica's next turn.</summary>
    public List<Input> Take() => _free.TryPop(out var inputs) ? inputs : [];

    /// <summary>Takes back the list after the turn.</summary>
    public void Return(List<Input> inputs)
    {
        inputs.Clear();
        _free.Push(inputs);
    }
}
