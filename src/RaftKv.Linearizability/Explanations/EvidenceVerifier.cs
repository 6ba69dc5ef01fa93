using RaftKv.Linearizability.Models;

namespace RaftKv.Linearizability.Explanations;

/// <summary>
/// Checks the evidence for a verdict directly against the definition of linearizability. It shares no code with the
/// searches, only the model and what the model tells about keys.
/// </summary>
internal static class EvidenceVerifier
{
    /// <summary>The maximum number of states to try: about 100 MB.</summary>
    private const int StatesMax = 1 << 17;

    /// <summary>Checks that an order of the operations explains every answer.</summary>
    /// <param name="model">The sequential specification.</param>
    /// <param name="history">The operations.</param>
    /// <param name="order">The operations that took effect, in order, as indexes into the history.</param>
    /// <returns>Null if the order is valid, otherwise what is wrong.</returns>
    public static string? CheckOrder<TState, TInput, TOutput>(
        IModel<TState, TInput, TOutput> model,
        IReadOnlyList<Operation<TInput, TOutput>> history,
        IReadOnlyList<int> order)
        where TInput : notnull
    {
        ArgumentNullException.ThrowIfNull(model);
        ArgumentNullException.ThrowIfNull(history);
        ArgumentNullException.ThrowIfNull(order);
        var takesEffect = new bool[history.Count];
        var (state, latestCall) = (model.Initial, long.MinValue);
        foreach (var index in order)
        {
            var operation = history[index];
            if (takesEffect[index])
                return $"operation {index} takes effect twice";
            takesEffect[index] = true;
            if (operation.Return < latestCall)
                return $"operation {index} returned before an earlier one in the order was called";
            latestCall = Math.Max(latestCall, operation.Call);
            if (!model.Step(state, operation.Input, operation.Outcome, out state))
                return $"operation {index} cannot give its answer at this place in the order";
        }

        for (var index = 0; index < takesEffect.Length; index++)
        {
            if (!takesEffect[index] && history[index].Outcome.IsKnown)
                return $"operation {index} is missing";
        }

        return null;
    }

    /// <summary>
    /// Checks that the operations of a core contradict each other, even if all other reads are ignored, and every other
    /// write takes effect once between its call and its return, or never. It tries every order, so it is only for small
    /// cores. The time also grows with the square of the number of writes to their keys.
    /// </summary>
    /// <param name="model">The sequential specification.</param>
    /// <param name="history">The operations.</param>
    /// <param name="core">The core, as indexes into the history.</param>
    /// <param name="stepsMax">The maximum number of steps in each of two searches.</param>
    /// <returns>
    /// True if they contradict each other; false if they do not, or if these are not different operations of the
    /// history; null if there are too many orders to try.
    /// </returns>
    public static bool? CheckCore<TState, TInput, TOutput>(
        IModel<TState, TInput, TOutput> model,
        IReadOnlyList<Operation<TInput, TOutput>> history,
        IReadOnlyList<int> core,
        long stepsMax = 4_000_000)
        where TInput : notnull
    {
        ArgumentNullException.ThrowIfNull(model);
        ArgumentNullException.ThrowIfNull(history);
        ArgumentNullException.ThrowIfNull(core);
        if (core.Count == 0 || core.Distinct().Count() != core.Count
            || core.Any(index => index < 0 || index >= history.Count))
            return false;
        var end = core.Max(index => history[index].Return);
        var isRelated = Related(model, history, core);
        if (model.AsKeyed() is { } keyed)
            LeaveOutUnseen(keyed, history, core, isRelated);
        var others = history
            .Where((operation, index) => isRelated[index]
                && !core.Contains(index)
                && operation.Call <= end
                && !model.IsReadOnly(operation.Input, operation.Outcome))
            .Select(operation => operation.WithoutAnswer)
            .ToList();
        var search = new CoreSearch<TState, TInput, TOutput>(
            model, [.. core.Select(index => history[index]), .. others]);

        // First let all other operations take effect any number of times. That is fast, and a contradiction that it
        // finds is real. Few states are enough, unless values grow for ever.
        var fewStates = Math.Min(StatesMax, (2L << Math.Min(core.Count, 20)) * (core.Count + others.Count + 1));
        return search.IsPossible(mayRepeat: true, stepsMax, fewStates) == false
            ? true
            : !search.IsPossible(mayRepeat: false, stepsMax, StatesMax);
    }

    /// <summary>
    /// Whether each operation touches a key of the core, or a key that other operations connect to one.
    /// </summary>
    private static bool[] Related<TState, TInput, TOutput>(
        IModel<TState, TInput, TOutput> model,
        IReadOnlyList<Operation<TInput, TOutput>> history,
        IReadOnlyList<int> core)
        where TInput : notnull
    {
        var touched = new Keys[history.Count];
        for (var i = 0; i < touched.Length; i++)
            model.Touch(history[i].Input, touched[i] = new Keys());
        var isRelated = new bool[touched.Length];
        if (Array.Exists(touched, keys => keys.AreAll))
            Array.Fill(isRelated, true);
        var reached = core.SelectMany(index => touched[index].Names).ToHashSet();
        for (var before = -1; before < reached.Count;)
        {
            before = reached.Count;
            for (var i = 0; i < touched.Length; i++)
            {
                if (isRelated[i] || !touched[i].Names.Overlaps(reached))
                    continue;
                isRelated[i] = true;
                reached.UnionWith(touched[i].Names);
            }
        }

        return isRelated;
    }

    /// <summary>
    /// Leaves out operations whose writes nobody needs: neither the core nor an operation that may help it finds them.
    /// A value may also grow by appends into one that is found.
    /// </summary>
    private static void LeaveOutUnseen<TState, TInput, TOutput>(
        IKeyedModel<TState, TInput, TOutput> model,
        IReadOnlyList<Operation<TInput, TOutput>> history,
        IReadOnlyList<int> core,
        bool[] isRelated)
    {
        var keys = new SortedSet<string>(StringComparer.Ordinal);
        foreach (var operation in history)
            model.AddKeys(operation.Input, keys);
        var all = keys.ToList();
        var found = new HashSet<(string Key, string? Value)>();
        var unclear = new HashSet<string>();
        foreach (var index in core)
            Find(AccessesOf(history[index]));
        var left = Enumerable.Range(0, history.Count)
            .Where(index => isRelated[index] && !core.Contains(index))
            .ToList();
        foreach (var index in left)
            isRelated[index] = false;
        for (var before = -1; before != left.Count;)
        {
            before = left.Count;
            left.RemoveAll(index =>
            {
                var operation = new Operation<TInput, TOutput>(0, history[index].Input, 0);
                var accesses = AccessesOf(operation);
                isRelated[index] = accesses.Exists(IsSeen);
                if (isRelated[index])
                    Find(accesses);
                return isRelated[index];
            });
        }

        List<Access> AccessesOf(in Operation<TInput, TOutput> operation)
        {
            var accesses = new List<Access>();
            model.AddAccesses(operation, all, accesses);
            return accesses;
        }

        void Find(List<Access> accesses)
        {
            foreach (var access in accesses)
            {
                if (access.SeesMore || access.Effect == AccessEffect.Opaque)
                    unclear.Add(access.Key);
                else if (access.Reads)
                    found.Add((access.Key, access.Expected));
            }
        }

        bool IsSeen(Access access) => access.Effect != AccessEffect.None
            && (unclear.Contains(access.Key)
                || found.Contains((access.Key, access.Value))
                || found.Any(one => one.Key == access.Key && (access.Effect == AccessEffect.Opaque
                    || one.Value?.Contains(access.Value ?? "", StringComparison.Ordinal) == true)));
    }

    private sealed class Keys : TouchedKeys
    {
        public HashSet<string> Names { get; } = [];

        public bool AreAll { get; private set; }

        public override void Touch(string key) => Names.Add(key);

        public override void TouchRange(string from, string? end) => AreAll = true;
    }

    /// <summary>
    /// Looks for an order that explains the operations of known outcome. Others may take effect. A configuration has
    /// the state, the operations of known outcome that took effect, and the others that did and have not returned. It
    /// is reached at the earliest possible moment.
    /// </summary>
    private sealed class CoreSearch<TState, TInput, TOutput>(
        IModel<TState, TInput, TOutput> model, Operation<TInput, TOutput>[] operations)
        where TInput : notnull
    {
        private readonly HashSet<(string Done, Boxed State)> _seen = new(new Comparer(model.States));
        private readonly PriorityQueue<(string Done, TState State), (long Moment, int Length)> _toTry = new();

        /// <summary>Whether there is an order; null if there are too many to try.</summary>
        /// <param name="mayRepeat">
        /// Whether operations of unknown outcome may take effect any number of times.
        /// </param>
        /// <param name="stepsLeft">The maximum number of steps.</param>
        /// <param name="statesMax">The maximum number of states.</param>
        public bool? IsPossible(bool mayRepeat, long stepsLeft, long statesMax)
        {
            // Operations are stored as characters.
            if (operations.Length > char.MaxValue)
                return null;
            _seen.Clear();
            _toTry.Clear();
            _toTry.Enqueue(("", model.Initial), (long.MinValue, 0));
            while (_toTry.TryDequeue(out var at, out var reached))
            {
                if (!_seen.Add((at.Done, new Boxed(at.State))))
                    continue;
                int[] open = [.. Enumerable.Range(0, operations.Length).Where(i =>
                    operations[i].Return >= reached.Moment && !at.Done.Contains((char)i, StringComparison.Ordinal))];
                var firstReturn = open.Where(i => operations[i].Outcome.IsKnown)
                    .Select(i => operations[i].Return)
                    .DefaultIfEmpty(long.MaxValue)
                    .Min();
                if (firstReturn == long.MaxValue)
                    return true;
                stepsLeft -= open.Length + (operations.Length / 8);
                if (stepsLeft < 0 || _seen.Count + _toTry.Count > statesMax)
                    return null;
                foreach (var i in open)
                {
                    var (call, isKnown) = (operations[i].Call, operations[i].Outcome.IsKnown);

                    // An operation of unknown outcome that changes nothing may as well never take effect.
                    if (call > firstReturn
                        || !model.Step(at.State, operations[i].Input, operations[i].Outcome, out var next)
                        || (!isKnown && model.States.Equals(next, at.State)))
                        continue;
                    var moment = Math.Max(reached.Moment, call);
                    var done = at.Done.Where(other =>
                        operations[other].Outcome.IsKnown || operations[other].Return >= moment);
                    if (isKnown || !mayRepeat)
                        done = done.Append((char)i).Order();

                    // At equal moments, shorter orders first, so that values that grow by appends stay short.
                    _toTry.Enqueue((string.Concat(done), next), (moment, reached.Length + 1));
                }
            }

            return false;
        }

        private readonly record struct Boxed(TState State);

        private sealed class Comparer(IEqualityComparer<TState> states) : IEqualityComparer<(string Done, Boxed State)>
        {
            public bool Equals((string Done, Boxed State) x, (string Done, Boxed State) y) =>
                x.Done == y.Done && states.Equals(x.State.State, y.State.State);

            public int GetHashCode((string Done, Boxed State) obj) =>
                HashCode.Combine(obj.Done, obj.State.State is { } state ? states.GetHashCode(state) : 0);
        }
    }
}
