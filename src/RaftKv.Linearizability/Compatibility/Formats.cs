using System.ComponentModel;
using RaftKv.Linearizability.Jepsen;
using RaftKv.Linearizability.Models;

namespace RaftKv.Linearizability.Formats;

/// <summary>An operation in words. <c>Return</c> is null if its outcome is unknown.</summary>
[Obsolete("Use RecordedHistory.Operations.")]
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct RecordedOperation(int Client, string What, long Call, long? Return);

/// <summary>The operations of a history, as the result of a cast from <see cref="RecordedHistory"/>.</summary>
[Obsolete("Use RecordedHistory.Operations.")]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class RecordedHistory<TState, TInput, TOutput>
    where TInput : notnull
{
    private readonly RecordedHistory _history;

    private RecordedHistory(RecordedHistory history) =>
        (_history, Operations) = (history, (IReadOnlyList<Operation<TInput, TOutput>>)history.Operations);

    /// <summary>The operations, in the order of their calls.</summary>
    public IReadOnlyList<Operation<TInput, TOutput>> Operations { get; }

    /// <summary>Throws <see cref="InvalidCastException"/> unless the types are those of a store.</summary>
    public static explicit operator RecordedHistory<TState, TInput, TOutput>(RecordedHistory history) => new(history);

    /// <summary>Returns the history that was cast.</summary>
    public static implicit operator RecordedHistory(RecordedHistory<TState, TInput, TOutput> typed) => typed._history;
}

/// <summary>Writes histories in Jepsen's EDN.</summary>
[Obsolete("Use 'historychecker convert'.")]
[EditorBrowsable(EditorBrowsableState.Never)]
public static class EdnHistoryWriter
{
    /// <summary>Writes a history that was read from a file.</summary>
    /// <exception cref="NotSupportedException">The format cannot express the history.</exception>
    public static void Write(RecordedHistory history, Stream output) => EdnWriter.Write(history, output);

    /// <summary>Writes the history of a mutex.</summary>
    /// <exception cref="NotSupportedException">An operation was refused.</exception>
    public static void Write(IReadOnlyList<Operation<MutexInput, bool>> history, Stream output) =>
        EdnWriter.Write(new RecordedHistory(Workloads.Mutex, [.. history.Select(AsSwap)]), output);

    private static Operation<KvInput, KvOutput> AsSwap(Operation<MutexInput, bool> one)
    {
        var swap = one.Input == MutexInput.Acquire
            ? KvInput.CompareAndSwap(Workloads.Mutex, null, EdnWriter.Taken)
            : KvInput.CompareAndSwap(Workloads.Mutex, EdnWriter.Taken, null);
        return one.Outcome.IsKnown
            ? new(one.Client, swap, one.Outcome.Value ? KvOutput.Done : KvOutput.Mismatch, one.Call, one.Return)
            : new(one.Client, swap, one.Call);
    }
}
