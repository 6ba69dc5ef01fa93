using System.ComponentModel;

namespace RaftKv.Linearizability;

/// <summary>The name of <see cref="TouchedKeys"/> in version 0.1.0.</summary>
[Obsolete("Use TouchedKeys.")]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class PartFinder : TouchedKeys
{
    private readonly TouchedKeys _keys;

    internal PartFinder(TouchedKeys keys) => _keys = keys;

    /// <inheritdoc/>
    public override void Touch(string key) => _keys.Touch(key);

    /// <inheritdoc/>
    public override void TouchRange(string from, string? end) => _keys.TouchRange(from, end);

    /// <summary>The operation touches every key.</summary>
    public void TouchAll() => TouchRange("", null);
}

public partial interface IModel<TState, TInput, TOutput>
{
    /// <summary>Names the keys that an operation touches.</summary>
    [Obsolete("Implement Touch(TInput, TouchedKeys).")]
    [EditorBrowsable(EditorBrowsableState.Never)]
    void Touch(TInput input, PartFinder parts) => Touch(input, (TouchedKeys)parts);

    // The two defaults of Touch call each other, so a model may implement either. A PartFinder arrives here only if the
    // model implements neither.
#pragma warning disable CS0618
    private void TouchAsInVersion01(TInput input, TouchedKeys keys)
    {
        if (keys is PartFinder)
            keys.Touch("");
        else
            Touch(input, new PartFinder(keys));
    }
#pragma warning restore CS0618
}
