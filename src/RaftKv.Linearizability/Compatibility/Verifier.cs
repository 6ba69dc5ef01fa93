using System.ComponentModel;
using RaftKv.Linearizability.Explanations;

namespace RaftKv.Linearizability;

/// <summary>Checks the evidence for a verdict against the definition of linearizability.</summary>
[Obsolete("Use 'historychecker check --verify'.")]
[EditorBrowsable(EditorBrowsableState.Never)]
public static class Verifier
{
    /// <summary>Returns null if the order explains every answer, otherwise what is wrong.</summary>
    public static string? CheckOrder<TState, TInput, TOutput>(
        IModel<TState, TInput, TOutput> model,
        IReadOnlyList<Operation<TInput, TOutput>> history,
        IReadOnlyList<int> order)
        where TInput : notnull => EvidenceVerifier.CheckOrder(model, history, order);

    /// <summary>
    /// Whether the operations of a core contradict each other; null if there are too many orders to try. The core must
    /// hold in the whole history, whatever <c>from</c> is.
    /// </summary>
    public static bool? CheckCore<TState, TInput, TOutput>(
        IModel<TState, TInput, TOutput> model,
        IReadOnlyList<Operation<TInput, TOutput>> history,
        IReadOnlyList<int> core,
        long stepsMax = 4_000_000,
        long? from = null)
        where TInput : notnull => EvidenceVerifier.CheckCore(model, history, core, stepsMax);
}
