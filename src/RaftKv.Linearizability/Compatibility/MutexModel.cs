using System.ComponentModel;

namespace RaftKv.Linearizability.Models;

/// <summary>A request to a mutex.</summary>
[Obsolete("Use KvModel: a mutex is a key that clients swap between absent and taken.")]
[EditorBrowsable(EditorBrowsableState.Never)]
public enum MutexInput
{
    /// <summary>Takes the mutex if it is free.</summary>
    Acquire,

    /// <summary>Frees the mutex if it is taken.</summary>
    Release,
}

/// <summary>A mutex. The state is whether it is taken, and the answer is whether the request succeeded.</summary>
[Obsolete("Use KvModel: a mutex is a key that clients swap between absent and taken.")]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class MutexModel : IModel<bool, MutexInput, bool>
{
    /// <inheritdoc/>
    public bool Initial => false;

    /// <inheritdoc/>
    public bool Step(bool state, MutexInput input, Outcome<bool> outcome, out bool next)
    {
        next = input == MutexInput.Acquire;
        return !outcome.IsKnown || outcome.Value == (next != state);
    }

    /// <inheritdoc/>
    public string Describe(MutexInput input, Outcome<bool> outcome) =>
        (IsReadOnly(input, outcome) ? "could not " : "did ") + (input == MutexInput.Acquire ? "acquire" : "release");

    /// <inheritdoc/>
    public bool IsReadOnly(MutexInput input, Outcome<bool> outcome) => outcome is { IsKnown: true, Value: false };
}
