using RaftKv.Linearizability.DataTypes;
using RaftKv.Linearizability.Jepsen;
using RaftKv.Linearizability.Models;

namespace RaftKv.Linearizability;

/// <summary>
/// The models of a queue that is empty at first, with their requests and answers. Unique elements make the check fast.
/// Give each queue a name if a history has several.
/// </summary>
public static class QueueModel
{
    /// <summary>A queue that hands out its oldest element.</summary>
    public static KvModel Fifo { get; } = Of(Workloads.FifoQueue);

    /// <summary>A queue that hands out any element, and may find none although it has some.</summary>
    public static KvModel Unordered { get; } = Of(Workloads.UnorderedQueue);

    /// <summary>Adds an element. The answer is <see cref="KvOutput.Done"/>.</summary>
    public static KvInput Enqueue(string element, string? name = null) =>
        KvInput.Append(name ?? Workloads.FifoQueue, Elements.OfText(element));

    /// <summary>Removes an element. The answer is <see cref="Dequeued"/>.</summary>
    public static KvInput Dequeue(string? name = null) => KvInput.Delete(name ?? Workloads.FifoQueue);

    /// <summary>The answer to a dequeue; null: it has found no element.</summary>
    public static KvOutput Dequeued(string? element) =>
        KvOutput.Read(element is null ? null : Elements.OfText(element));

    private static KvModel Of(string model) =>
        new() { DataType = new ElementQueue(model), Origin = (nameof(QueueModel), CanHaveMade) };

    private static bool CanHaveMade(Operation<KvInput, KvOutput> operation) => operation switch
    {
        { Input.Kind: KvKind.Append } => Elements.IsOne(operation.Input.Value) && operation.IsDoneOrUnknown(),
        { Input.Kind: KvKind.Delete } => operation.ShowsOrIsUnknown(found => found is null || Elements.IsOne(found)),
        _ => false,
    };
}
