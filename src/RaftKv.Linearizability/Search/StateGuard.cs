using System.Runtime.CompilerServices;

namespace RaftKv.Linearizability.Search;

/// <summary>
/// Watches the states of a user's model for two natural mistakes: a step that changes its state in place, and states
/// without an equality. It only repeats steps that the search takes itself, so a correct model meets nothing new.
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
    private Type? _withoutEquality;

    /// <summary>Whether no step has gone unwatched.</summary>
    public bool HasSeenAll => _effortLeft > 0;

    /// <summary>A guard; null for a built-in model, and for states that cannot change and have an equality.</summary>
    public static StateGuard? For<TState>(object model, long effort) =>
        RuntimeHelpers.IsReferenceOrContainsReferences<TState>() && typeof(TState) != typeof(string)
        && model.GetType().Assembly != typeof(StateGuard).Assembly
            ? new StateGuard(model, effort)
            : null;

    /// <summary>Call this before a step. Returns null if that step is not watched.</summary>
    public StateContents? Before<TState>(TState state)
    {
        if (_effortLeft <= 0)
            return null;
        var contents = new StateContents(state, model);
        _effortLeft -= contents.Count + EffortOfStep;
        return contents;
    }

    /// <summary>Call this after a watched step.</summary>
    /// <param name="before">The result of <see cref="Before"/>.</param>
    /// <param name="state">The state that the step was given.</param>
    /// <param name="repeat">Takes the step again, and returns whether it has the same result.</param>
    /// <param name="describe">Describes the operation.</param>
    /// <exception cref="ArgumentException">The step has changed its state.</exception>
    public void After(StateContents before, object? state, Func<bool> repeat, Func<string> describe)
    {
        if (!before.Changed().Any())
            return;
        // An immutable object may fill a field when it is first needed. That happens once, and changes no result.
        var isCache = AreFirstChanges(before);
        var between = new StateContents(state, model);
        if (isCache && repeat() && AreFirstChanges(between))
            return;
        throw new ArgumentException(
            $"The model's Step changes the state that it is given, here for '{describe()}'. The checker tries many "
            + "orders from one state, so its verdict would be wrong. Leave that state as it is, and set next to a new "
            + "one: change a copy, or use a record and immutable collections, as in next = state.Enqueue(element) with "
            + "an ImmutableQueue.");
    }

    /// <summary>Notes that one step has led to two states that the search cannot tell to be the same.</summary>
    public void NoteMissingEquality(Type state) => _withoutEquality = state;

    /// <summary>Call this when the search does not come to an end.</summary>
    /// <exception cref="ArgumentException">The states have no equality, which is the likely cause.</exception>
    public void RequireEquality()
    {
        if (_withoutEquality is { } type)
            throw new ArgumentException(
                $"The check comes to no verdict, because equal states of the type {type.Name.Split('`')[0]} are not "
                + "Equal. So the checker never notices that two orders lead to the same state. Give the model the "
                + "property States, with a comparer that compares and hashes their contents, for example from "
                + "EqualityComparer<T>.Create. A record compares its collections only by reference.");
    }

    private bool AreFirstChanges(StateContents before) =>
        before.Changed().All(slot => slot.Field is not null && _changedOnce.Add(slot));
}
