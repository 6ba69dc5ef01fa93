using System.ComponentModel;

namespace RaftKv.Linearizability.Models;

/// <summary>The name of <see cref="KvModelState"/> in version 0.1.0. The two convert into each other.</summary>
[Obsolete("Use KvModelState.")]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class KvState : IEquatable<KvState>
{
    private readonly KvModelState _state;

    private KvState(KvModelState state) => _state = state;

    /// <summary>The value of a key; null: it is absent.</summary>
    public string? this[string key] => _state[key];

    /// <summary>Wraps a state.</summary>
    public static implicit operator KvState(KvModelState state) => new(state);

    /// <summary>Unwraps a state.</summary>
    public static implicit operator KvModelState(KvState state) => state._state;

    /// <inheritdoc/>
    public bool Equals(KvState? other) => _state.Equals(other?._state);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => Equals(obj as KvState);

    /// <inheritdoc/>
    public override int GetHashCode() => _state.GetHashCode();
}
