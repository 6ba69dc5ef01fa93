using RaftKv.Linearizability.Models;

namespace RaftKv.Linearizability.Search;

/// <summary>
/// A model reduced to small numbers, which are all that the searches see. State 0 is the initial state, equal
/// operations share a class, and a step leads from a state by a class to a state or to <see cref="Impossible"/>.
/// </summary>
internal abstract class StateSpace
{
    public const int Impossible = -1;

    /// <summary>The class of each operation of the part.</summary>
    public abstract int[] Classes { get; }

    public abstract int Step(int state, int operationClass);

    public abstract bool IsReadOnly(int operationClass);

    /// <summary>Whether the operations of a class are possible in every state.</summary>
    public abstract bool IsAlwaysPossible(int operationClass);

    /// <summary>Whether repeating an operation of the class leads to finitely many states.</summary>
    public abstract bool IsRepeatable(int operationClass);

    /// <summary>
    /// The operations that can no longer take effect after an operation of this class has taken effect in this state,
    /// because it replaces the value that they must read. Operations that took effect before do not matter.
    /// </summary>
    public virtual int[] LostBy(int state, int operationClass) => [];

    /// <summary>The event of the call of an operation from <see cref="LostBy"/>.</summary>
    public virtual int CallAt(int operation) => 0;
}

/// <summary>The state space of a model. Steps are computed on demand and remembered.</summary>
internal sealed class StateSpace<TState, TInput, TOutput> : StateSpace
    where TInput : notnull
{
    private const int NotTried = -2;

    // The maximum number of steps in the table. More steps go to a dictionary.
    private const int TableMax = 1 << 20;

    // Memory for a row of the table, without its steps.
    private const int RowBytes = 32;

    // Memory for the entries of a state in a list and a dictionary, with room to grow, but without the state itself.
    private const int StateBytes = 96;

    // The maximum number of steps in the dictionary.
    private const int StepsMax = 1 << 17;
    private const int StepBytes = 28;
    private const int StepsMin = 256;

    // Memory for an entry of <c>_lost</c>.
    private const int LostBytes = 64;

    private readonly IModel<TState, TInput, TOutput> _model;
    private readonly StateGuard? _guard;
    private readonly BudgetMeter? _meter;
    private readonly IKeyedModel<TState, TInput, TOutput>? _keyed;

    // If the part is a single key: the values that operations find or expect. States that can never lead to one of them
    // count as one state.
    private readonly ObservedStrings? _observed;
    private readonly string _key = "";
    private readonly List<TState> _states = [];
    private readonly Dictionary<Wrapped, int> _stateNumbers;
    private readonly IEqualityComparer<TState> _equality;

    // The number of states at which the equality is tested next. An order without detours needs fewer.
    private long _statesOfNextTest;
    private readonly List<(TInput Input, Outcome<TOutput> Outcome)> _classes = [];
    private readonly List<Traits> _traits = [];

    // For each class, the only state that it leads to, or the only state in which it is possible.
    private readonly List<int> _only = [];
    private readonly Dictionary<(TInput, Outcome<TOutput>), int> _classNumbers = [];
    private readonly Dictionary<(int State, bool IsKnown), int> _overwriting = [];
    private readonly List<int[]> _table = [];
    private int _unobservable = Impossible;
    private readonly Dictionary<ulong, int> _steps = [];
    private readonly Dictionary<(string Key, string? Value), int[]>? _readers;
    private readonly int[] _callAt = [];
    private readonly string[][] _written = [];
    private readonly Dictionary<ulong, int[]> _lost = [];

    public StateSpace(IModel<TState, TInput, TOutput> model,
        Operation<TInput, TOutput>[] history,
        Part part,
        BudgetMeter? meter = null,
        StateGuard? guard = null)
    {
        (_model, _meter, _guard) = (model, meter, guard);
        _equality = guard is { NeedsElements: true } ? StateEquality.ByElements<TState>() : model.States;
        _statesOfNextTest = guard is null ? long.MaxValue : (2L * part.Count) + 64;
        _stateNumbers = new Dictionary<Wrapped, int>(new WrappedComparer(_equality));
        _ = NumberOf(model.Initial);

        _keyed = model.AsKeyed();
        var accesses = _keyed is null
            ? []
            : Array.ConvertAll(part.Source, index => _keyed.SingleAccess(history[index]));
        if (accesses is [{ Key: var key }, ..] && Array.TrueForAll(accesses, access => access?.Key == key))
        {
            _key = key;
            _observed = new(accesses.Where(access => access is { Reads: true } or { SeesMore: true })
                .Select(access => access!.Value.Expected));
        }

        Classes = Array.ConvertAll(part.Source, index => ClassOf(history[index]));
        if (part.Readers is { Count: > 0 } readers && _keyed is not null)
        {
            (_readers, _callAt) = (readers, part.CallAt);
            _written = KeysWritten(history, part, _keyed);
        }
    }

    /// <summary>For each class, the keys that it may change.</summary>
    private string[][] KeysWritten(
        Operation<TInput, TOutput>[] history, Part part, IKeyedModel<TState, TInput, TOutput> model)
    {
        var written = new string[_classes.Count][];
        var accesses = new List<Access>();
        for (var i = 0; i < Classes.Length; i++)
        {
            if (written[Classes[i]] is not null)
                continue;
            accesses.Clear();
            model.AddAccesses(history[part.Source[i]], [], accesses);
            written[Classes[i]] = [.. accesses.Where(access => access.Effect != AccessEffect.None)
                .Select(access => access.Key)];
        }

        return written;
    }

    public override int CallAt(int operation) => _callAt[operation];

    public override int[] LostBy(int state, int operationClass)
    {
        if (_readers is null || _written[operationClass].Length == 0)
            return [];
        var key = ((ulong)(uint)state << 32) | (uint)operationClass;
        if (_lost.TryGetValue(key, out var lost))
            return lost;
        var next = Step(state, operationClass);
        lost = next == Impossible
            ? []
            : FindLost(_states[state], _states[next], _written[operationClass]);
        _lost.Add(key, lost);
        _meter?.Reserve(LostBytes + (sizeof(int) * lost.Length));
        return lost;
    }

    private int[] FindLost(TState before, TState after, string[] keys)
    {
        List<int>? lost = null;
        foreach (var key in keys)
        {
            var value = _keyed!.ValueOf(before, key);
            if (value != _keyed.ValueOf(after, key) && _readers!.TryGetValue((key, value), out var readers))
                (lost ??= []).AddRange(readers);
        }

        return lost is null ? [] : [.. lost];
    }

    public override int[] Classes { get; }

    public override int Step(int state, int operationClass)
    {
        // A write leads to one state from everywhere, and a read is possible in one state only.
        var only = _only[operationClass];
        if (only != NotTried)
            return state == only || _traits[operationClass].LeadsToOne ? only : Impossible;
        if (state < _table.Count)
        {
            ref var known = ref _table[state][operationClass];
            if (known == NotTried)
                known = Try(state, operationClass);
            return known;
        }

        if (TryAddRows(state))
            return Step(state, operationClass);

        var key = ((ulong)(uint)state << 32) | (uint)operationClass;
        if (!_steps.TryGetValue(key, out var next))
        {
            next = Try(state, operationClass);
            MakeRoom();
            _steps.Add(key, next);
        }

        return next;
    }

    /// <summary>Adds the rows of the table up to a state. Returns false if there is no room.</summary>
    private bool TryAddRows(int state)
    {
        var rows = state + 1 - _table.Count;
        if (_table.Count * _classes.Count >= TableMax
            || _meter?.TryReserve(rows * (RowBytes + (sizeof(int) * (long)_classes.Count))) == false)
            return false;
        for (; rows > 0; rows--)
        {
            _table.Add(new int[_classes.Count]);
            Array.Fill(_table[^1], NotTried);
        }

        return true;
    }

    /// <summary>Makes room for one more step. If the limit is reached, forgets all steps.</summary>
    private void MakeRoom()
    {
        var capacity = _steps.Capacity;
        if (_steps.Count < capacity)
            return;
        var wanted = Math.Max(StepsMin, 2 * capacity);
        if (wanted > 2 * StepsMax || _meter?.TryReserve((long)StepBytes * wanted) == false)
        {
            _steps.Clear();
            return;
        }

        _steps.EnsureCapacity(wanted);
        _meter?.Reserve(-(long)StepBytes * capacity);
    }

    public override bool IsReadOnly(int operationClass) =>
        _traits[operationClass].IsReadOnly && _guard is not { TrustsReadOnly: false };

    public override bool IsAlwaysPossible(int operationClass) => _traits[operationClass].IsAlwaysPossible;

    public override bool IsRepeatable(int operationClass) => _traits[operationClass].IsRepeatable;

    private int Try(int state, int operationClass)
    {
        var (input, outcome) = _classes[operationClass];
        var contents = _guard?.Before(_states[state]);
        // Estimate the size of a state by what the model allocates to create it.
        var allocated = GC.GetAllocatedBytesForCurrentThread();
        var isPossible = _model.Step(_states[state], input, outcome, out var after);
        allocated = GC.GetAllocatedBytesForCurrentThread() - allocated;
        if (contents is not null)
            RequireUnchanged(contents, _states[state], operationClass, isPossible, after);
        if (!isPossible)
            return Impossible;
        var known = _states.Count;
        var next = NumberOf(after, allocated);
        if (next != state && _guard is not null && _traits[operationClass].IsReadOnly)
            RequireSame(_states[state], operationClass, after);
        if (next == known && known >= _statesOfNextTest)
            TestEquality(state, operationClass, after);
        if (_traits[operationClass].HasOnly)
            _only[operationClass] = next;
        return next;
    }

    private void RequireUnchanged(
        StateContents contents, TState state, int operationClass, bool wasPossible, TState next)
    {
        if (!contents.Changed().Any())
            return;
        var (input, outcome) = _classes[operationClass];
        var isCache = _guard!.AreFirstChanges(contents);
        var between = new StateContents(state, _model);
        var isRepeatable = _model.Step(state, input, outcome, out var again) == wasPossible;
        // A state may remember its successors. It then returns the very same one again, and not a copy.
        if (isRepeatable && ReferenceEquals(again, next) && !ReferenceEquals(next, state))
            _guard.StopWatching();
        else if (!(isCache && isRepeatable && _guard.AreFirstChanges(between)))
            throw StateGuard.Refusal(_model.Describe(input, outcome));
    }

    /// <summary>
    /// Refuses a read that has led to another state. It may return a copy that is not equal to anything, so a
    /// difference counts only if a second step gives an equal state.
    /// </summary>
    private void RequireSame(TState state, int operationClass, TState after)
    {
        var (input, outcome) = _classes[operationClass];
        var isDefault = ReferenceEquals(_model.States, EqualityComparer<TState>.Default);
        var equality = isDefault ? StateEquality.ByElements<TState>() : _equality;
        if (!_equality.Equals(state, after) && !equality.Equals(state, after)
            && _model.Step(state, input, outcome, out var again)
            && (_equality.Equals(after, again) || equality.Equals(after, again)))
            throw StateGuard.ReadOnlyRefusal(_model.Describe(input, outcome));
    }

    /// <summary>
    /// Repeats a step that has led to a new state. If that gives yet another one, the states need a better equality.
    /// Comparing elements costs time, so the checker asks for that only now, when the search has many states.
    /// </summary>
    private void TestEquality(int state, int operationClass, TState after)
    {
        _statesOfNextTest = 2L * _states.Count;
        var (input, outcome) = _classes[operationClass];
        if (!_model.Step(_states[state], input, outcome, out var again) || _equality.Equals(after, again))
            return;
        var isDefault = ReferenceEquals(_equality, EqualityComparer<TState>.Default);
        if (isDefault && StateEquality.ByElements<TState>().Equals(after, again))
            _guard!.NeedsElements = true;
        else
            _guard!.NoteMissingEquality(after?.GetType() ?? typeof(TState));
    }

    private int ClassOf(in Operation<TInput, TOutput> operation)
    {
        var content = (operation.Input, operation.Outcome);
        if (_classNumbers.TryGetValue(content, out var number))
            return number;
        number = _classes.Count;
        var access = _observed is null ? default : _keyed!.SingleAccess(operation).GetValueOrDefault();
        var isWrite = access is { IsBlind: true, Effect: AccessEffect.Write };

        // Writes that lead to the same state share a class.
        if (isWrite
            && _model.Step(_model.Initial, operation.Input, operation.Outcome, out var after)
            && !_overwriting.TryAdd((NumberOf(after), operation.Outcome.IsKnown), number))
        {
            number = _overwriting[(NumberOf(after), operation.Outcome.IsKnown)];
            _classNumbers.Add(content, number);
            return number;
        }

        _classes.Add(content);
        _only.Add(NotTried);
        _traits.Add(new Traits(
            _model.IsReadOnly(operation.Input, operation.Outcome),
            access.IsBlind,
            isWrite,
            access.Effect != AccessEffect.None,
            isWrite || access is { Reads: true, SeesMore: false, Effect: AccessEffect.None }));
        _classNumbers.Add(content, number);
        return number;
    }

    private int NumberOf(TState state, long bytes = 0)
    {
        if (_stateNumbers.TryGetValue(new Wrapped(state), out var number))
            return number;
        var isObservable = _observed is null
            || _keyed!.ValueOf(state, _key) is not { } value
            || _observed.AnyBeginsWith(value);
        if (!isObservable && _unobservable != Impossible)
            return _unobservable;
        number = _states.Count;
        if (!isObservable)
            _unobservable = number;
        _states.Add(state);
        _meter?.Reserve(StateBytes + bytes);
        _stateNumbers.Add(new Wrapped(state), number);
        return number;
    }

    private readonly record struct Traits(
        bool IsReadOnly, bool IsAlwaysPossible, bool LeadsToOne, bool IsRepeatable, bool HasOnly);

    /// <summary>Wraps a state, because a dictionary does not accept null as a key.</summary>
    private readonly record struct Wrapped(TState State);

    private sealed class WrappedComparer(IEqualityComparer<TState> states) : IEqualityComparer<Wrapped>
    {
        public bool Equals(Wrapped x, Wrapped y) => states.Equals(x.State, y.State);

        public int GetHashCode(Wrapped wrapped) => wrapped.State is { } state ? states.GetHashCode(state) : 0;
    }
}
