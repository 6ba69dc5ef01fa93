using System.ComponentModel;
using RaftKv.Linearizability.Models;

namespace RaftKv.Linearizability;

public readonly partial record struct KvInput
{
    /// <summary>The name of <see cref="CompareAndSwap"/> in version 0.1.0.</summary>
    [Obsolete("Use CompareAndSwap.")]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static KvInput CompareAndSet(string key, string? expected, string value) =>
        CompareAndSwap(key, expected, value);
}

public sealed partial class KvModel
{
    /// <summary>Applies one operation.</summary>
    [Obsolete("Use KvModelState.")]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool Step(KvState state, KvInput input, Outcome<KvOutput> outcome, out KvState next)
    {
        var isPossible = Step((KvModelState)state, input, outcome, out KvModelState after);
        next = after;
        return isPossible;
    }

    /// <summary>Runs one operation, and returns its complete answer.</summary>
    [Obsolete("Use KvModelState.")]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static KvOutput Apply(KvState state, KvInput input, out KvState next)
    {
        var output = Apply((KvModelState)state, input, out KvModelState after);
        next = after;
        return output;
    }
}
