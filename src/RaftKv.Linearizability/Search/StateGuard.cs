using System.Runtime.CompilerServices;

namespace RaftKv.Linearizability.Search;

/// <summary>
/// Watches the states of a user's model for three natural mistakes: a step that changes its state in place, a write
/// that is called read-only, and states without an equality. It only repeats steps that the search takes itself.
/// </summary>
/// <param name="model">The model.</param>
/// <param name="effort">Bounds the work: each watched step costs its state's slots, and a few more.</param>
internal sealed class StateGuard(object model, long effort)
{
    /// <summary>For every check. It covers the first few hundred steps.</summary>
    public const long UsualEffort = 1 << 12;

    /// <summary>Before the verdict <see cref="Verdict.Illegal"/>, which a changed state would make false.</summary>
    public const long HighEffort = 1 << 20;

    private const int EffortOfStep = 8;

    private readonly HashSet<Slot> _changedOnce = [];
    private long _effortLeft = effort;
    private bool _mayChange;
    private Type? _withoutEquality;

    /// <summary>Whether a step that could change its state has gone unwatched.</summary>
    public bool HasMissedSteps => _mayChange && _effortLeft <= 0;

    /// <summary>Whether searches must compare states by their elements. Running ones must begin again.</summary>
    public bool NeedsElements { get; set; }

    /// <summary>Whether the search may take the short cuts that the model's <c>IsReadOnly</c> allows.</summary>
    public bool TrustsReadOnly { get; private init; } = true;

    /// <summary>The likely reason why a search comes to no end; null if the states have an equality.</summary>
    public string? Advice => _withoutEquality is not { } type ? null
        : $"Equal states of the type {type.Name.Split('`')[0]} are not Equal. So the checker never notices that two "
            + "orders lead to the same state. Give the model the property States, with a comparer that compares and "
            + "hashes their contents, for example from EqualityComparer<T>.Create. A record compares its collections "
            + "only by reference.";

    /// <summary>A guard; null for a built-in model.</summary>
    public static StateGuard? For<TState>(object model, long effort, bool trustsReadOnly = true) =>
        model.GetType().Assembly == typeof(StateGuard).Assembly ? null : new StateGuard(model, effort)
        {
            _mayChange = RuntimeHelpers.IsReferenceOrContainsReferences<TState>()
                && !ImmutableTypes.Contain(typeof(TState)),
            TrustsReadOnly = trustsReadOnly,
        };

    /// <param name="operation">The operation; null if the states cannot be compared to find it.</param>
    public static ArgumentException ReadOnlyRefusal(string? operation) => new(
        $"The model's IsReadOnly is true for {(operation is null ? "an operation" : $"'{operation}'")}, but its Step "
        + "leads to another state. The checker would skip that change, so its verdict would be wrong. Return true only "
        + "if the operation leaves every state as it is. An operation of unknown outcome may have taken effect.");

    public static ArgumentException Refusal(string operation) => new(
        $"The model's Step changes the state that it is given, here for '{operation}'. The checker tries many "
        + "orders from one state, so its verdict would be wrong. Leave that state as it is, and set next to a new "
        + "one: change a copy, or use a record and immutable collections, as in next = state.Enqueue(element) with "
        + "an ImmutableQueue.");

    /// <summary>Call this before a step. Returns null if that step is not watched.</summary>
    public StateContents? Before<TState>(TState state)
    {
        if (!_mayChange || _effortLeft <= 0)
            return null;
        var contents = new StateContents(state, model);
        _effortLeft -= contents.Count + EffortOfStep;
        return contents;
    }

    /// <summary>Call this if the states are known to keep caches.</summary>
    public void StopWatching() => _mayChange = false;

    /// <summary>Notes that one step has led to two states that the search cannot tell to be the same.</summary>
    public void NoteMissingEquality(Type state) => _withoutEquality = state;

    /// <summary>An immutable object may fill a field when it is first needed. That happens once.</summary>
    public bool AreFirstChanges(StateContents before) =>
        before.Changed().All(slot => slot.Field is not null && _changedOnce.Add(slot));
}
