using System.Runtime.InteropServices;
using RaftKv.Linearizability.Models;
using RaftKv.Linearizability.Search;

namespace RaftKv.Linearizability.Values;

/// <summary>
/// The order in which one key had its values, as far as the answers reveal it: who wrote the value that each access
/// found, and the <see cref="Chains"/> that follow from this.
/// </summary>
internal sealed class KeyOrder
{
    private const int None = Nodes.None;

    // The maximum number of writers to look at for one read.
    private const int LooksMax = 64;

    private readonly Access[] _accesses;
    private readonly List<int> _own;
    private readonly Nodes _nodes;
    private readonly Bounds _bounds;
    private readonly Part _part;
    private readonly BudgetMeter _meter;
    private readonly string? _initial;
    private readonly int _initialNode;

    // The last writer of each value, plus one; 0: none.
    private readonly Dictionary<string, int> _writers;
    private int _writerOfAbsent;

    // Values that grow by appends: how to take them apart, what each access found that was written as a whole, and the
    // value after each append.
    private readonly GrownValues? _grown;
    private readonly Dictionary<int, string?> _bases = [];
    private readonly Dictionary<int, ReadOnlyMemory<char>> _grownTo = [];

    private readonly List<int> _certainWriters = [];
    private readonly Chains _chains;

    // The accesses that may have found the value of several writers, each with the last of these writers plus one.
    private List<(int Access, int Last)> _unresolved = [];
    private List<int>? _order;

    // The accesses whose answers show only what the value was not.
    private readonly List<int> _otherReads = [];
    private readonly bool _isOpaque;

    // Whether some value can have been made in several ways.
    private bool _isAmbiguous;

    /// <param name="initial">The initial value.</param>
    /// <param name="initialNode">The node of the initial value.</param>
    /// <param name="accesses">The accesses of all keys.</param>
    /// <param name="own">The accesses to this key.</param>
    /// <param name="nodes">The links between accesses.</param>
    /// <param name="bounds">The bounds of all operations.</param>
    /// <param name="part">The part.</param>
    /// <param name="meter">The budget.</param>
    public KeyOrder(
        string? initial,
        int initialNode,
        Access[] accesses,
        List<int> own,
        Nodes nodes,
        Bounds bounds,
        Part part,
        BudgetMeter meter)
    {
        (_accesses, _own, _nodes, _bounds, _meter) = (accesses, own, nodes, bounds, meter);
        (_initial, _initialNode, _part) = (initial, initialNode, part);
        _chains = new(initialNode, nodes, bounds, meter);
        _writers = new(own.Count(access => accesses[access].Effect == AccessEffect.Write));
        if (own.Exists(access => accesses[access].Effect == AccessEffect.Append))
            _grown = new();
        AddWriter(initial, initialNode, returnAt: -1);
        foreach (var access in own)
        {
            var (effect, value) = (accesses[access].Effect, accesses[access].Value);
            if (accesses[access].SeesMore)
                _otherReads.Add(access);
            _isOpaque |= effect == AccessEffect.Opaque
                || (effect == AccessEffect.Append && !_grown!.TryAppend(value, access));
            if (effect == AccessEffect.Write)
                AddWriter(value, access, part.ReturnAt[nodes.Operation[access]]);
        }
    }

    /// <summary>
    /// Finds an order of the operations after <see cref="FindChains"/>, if it is known for each answer who wrote the
    /// value. Only for a part in which each operation has one access, to this key.
    /// </summary>
    public bool TryFindOrder()
    {
        if (_isOpaque || _isAmbiguous || _unresolved.Count > 0)
            return false;
        if (_otherReads.Count == 0)
            return true;
        if (_grown is not null || _otherReads.Exists(access => _accesses[access].Reads))
            return false;
        _order = OtherReads.Place(_chains.Order(), _otherReads, _accesses, _initial, _part);
        return _order is not null;
    }

    private void AddWriter(string? value, int access, int returnAt)
    {
        _grown?.Write(value);
        ref var last = ref WriterOf(value);
        _nodes.SameValue[access] = last - 1;
        _nodes.LatestReturn[access] = last == 0 ? returnAt : Math.Max(returnAt, _nodes.LatestReturn[last - 1]);
        last = access + 1;
    }

    private ref int WriterOf(string? value)
    {
        if (value is null)
            return ref _writerOfAbsent;
        return ref CollectionsMarshal.GetValueRefOrAddDefault(_writers, value, out _)!;
    }

    /// <summary>Records that an access certainly took place. Returns false on a contradiction.</summary>
    public bool Add(int access)
    {
        if (_isOpaque)
            return true;
        if (_accesses[access].Effect != AccessEffect.None)
            _certainWriters.Add(access);
        if (!_accesses[access].Reads)
            return true;
        var value = _accesses[access].Expected;
        if (_grown is null || value is null)
            return Follow(access, None, value);

        // It takes long to take a long value apart.
        if (!_meter.CheckClock())
            return true;
        var (ways, start, appends) = _grown.TakeApart(value, _meter);
        if (ways != 1)
        {
            _isAmbiguous = true;
            return ways > 0 || Contradict(access);
        }

        var last = None;
        var length = start?.Length ?? 0;
        foreach (var append in appends)
        {
            length += _accesses[append].Value!.Length;
            _grownTo.TryAdd(append, value.AsMemory(0, length));
            if (!Follow(append, last, start))
                return false;
            last = append;
            _bounds.Require(_nodes.Operation[append]);
        }

        return Follow(access, last, start);
    }

    /// <summary>
    /// Records that an access found the value of a node or, without a node, a value that was written as a whole.
    /// </summary>
    private bool Follow(int access, int node, string? value)
    {
        if (_grown is not null && _bases.TryGetValue(access, out var known))
            return (node == None && known == value) || Contradict(access, node);
        if (_nodes.Source[access] is var source and not None)
            return source == node || Contradict(access, node, source);
        if (node != None)
            return Link(access, node);
        if (_grown is not null)
            _bases.Add(access, value);

        // If only one access wrote the value, this one found it there.
        var last = WriterOf(value);
        if (last > 0 && last - 1 != access && _nodes.SameValue[last - 1] == None)
            return Link(access, last - 1);
        _unresolved.Add((access, last));
        return true;
    }

    private bool Link(int access, int node)
    {
        _nodes.Source[access] = node;
        _bounds.Require(_nodes.Operation[node]);
        if (_accesses[access].Effect == AccessEffect.None)
        {
            (_nodes.NextRead[access], _nodes.FirstRead[node]) = (_nodes.FirstRead[node], access);
            return true;
        }

        if (_nodes.Next[node] != None)
            return Contradict(access, node, _nodes.Next[node]);
        _nodes.Next[node] = access;
        return true;
    }

    /// <summary>Records that some accesses contradict each other.</summary>
    /// <returns>Always false.</returns>
    private bool Contradict(params ReadOnlySpan<int> accesses)
    {
        foreach (var access in accesses)
            _bounds.Contradict(access == None ? None : _nodes.Operation[access]);
        return false;
    }

    /// <summary>See <see cref="Chains.Find"/>.</summary>
    public bool FindChains() => _isOpaque || _chains.Find(_certainWriters);

    /// <summary>See <see cref="Chains.Order"/>.</summary>
    public List<int> Order() => _order ?? _chains.Order();

    /// <summary>
    /// Narrows the bounds further, and finds out who wrote values that were written several times. Returns false on a
    /// contradiction.
    /// </summary>
    public bool FindWriters()
    {
        if (_isOpaque)
            return true;
        _chains.PushBefore();

        var (highs, latest) = Replacements();

        var unresolved = new List<(int Access, int Last)>();
        for (var i = 0; i < _unresolved.Count; i++)
        {
            if (!_meter.CheckClockEvery(i))
                return !_bounds.IsContradiction;
            var (access, last) = _unresolved[i];
            var operation = _nodes.Operation[access];

            // The latest time before this access at which an earlier value had certainly been replaced.
            var (low, shown, second) = latest[Chains.CountBelow(highs, _bounds.Low(operation))];
            var overwrittenAt = shown == last ? second : low;
            var (count, writer) = Candidates(access, last - 1, overwrittenAt);
            if (count == 0)
                return _bounds.Contradict(operation, overwrittenAt, _bounds.High(operation));
            if (count > 1)
                unresolved.Add(_unresolved[i]);
            else if (!Link(access, writer))
                return false;
        }

        _unresolved = unresolved;
        return !_bounds.IsContradiction;
    }

    /// <summary>
    /// Finds the accesses that show that earlier values had been replaced: those that certainly changed the key, and
    /// reads, which show it for all values but their own. Returns their upper bounds in ascending order, and for each
    /// of them the latest lower bound up to there, the last writer of its value, and the latest one of another value.
    /// </summary>
    private (int[] Highs, (int Low, int Shown, int Second)[] Latest) Replacements()
    {
        (int Operation, int Shown)[] all =
        [
            .. _certainWriters.Select(writer => (_nodes.Operation[writer], None)),
            .. _unresolved.Where(found => _accesses[found.Access].Effect == AccessEffect.None)
                .Select(found => (_nodes.Operation[found.Access], found.Last)),
        ];
        var highs = Array.ConvertAll(all, one => _bounds.High(one.Operation));
        Array.Sort(highs, all);
        var latest = new (int Low, int Shown, int Second)[all.Length + 1];
        latest[0] = (-1, None, -1);
        for (var i = 0; i < all.Length; i++)
        {
            var (low, shown) = (_bounds.Low(all[i].Operation), all[i].Shown);
            var (first, of, second) = latest[i];
            latest[i + 1] = low <= first ? (first, of, shown == of ? second : Math.Max(low, second))
                : (low, shown, shown == of ? second : first);
        }

        return (highs, latest);
    }

    /// <summary>
    /// Counts the accesses that can have written what another one found (2: several), and returns one of them.
    /// </summary>
    private (int Count, int Writer) Candidates(int access, int last, int overwrittenAt)
    {
        var operation = _nodes.Operation[access];
        var (count, found, looks) = (0, None, 0);
        for (var writer = last; writer != None && count < 2; writer = _nodes.SameValue[writer])
        {
            if (_nodes.LatestReturn[writer] < overwrittenAt)
                break;
            if (++looks > LooksMax)
                return (2, found);
            var writing = _nodes.Operation[writer];
            if (writer == access
                || _bounds.Low(writing) > _bounds.High(operation)
                || _bounds.High(writing) < overwrittenAt)
                continue;
            var next = _nodes.Next[writer];
            if (next == None
                || (_accesses[access].Effect == AccessEffect.None
                    && _bounds.High(_nodes.Operation[next]) > _bounds.Low(operation)))
                (count, found) = (count + 1, writer);
        }

        return (count, found);
    }

    /// <summary>Adds the operations whose writes a certain operation may have found.</summary>
    public void AddSeen(bool ignoresOtherReads, bool[] isListed, Stack<int> operations)
    {
        if (_isOpaque || _isAmbiguous || (_otherReads.Count > 0 && !ignoresOtherReads))
            AddAllWriters(isListed, operations);
        foreach (var (_, last) in _unresolved)
            AddWritersOf(last, isListed, operations);
    }

    /// <summary>Adds the operations whose writes an access may have found that is not certain itself.</summary>
    public void AddWriters(int access, bool[] isListed, Stack<int> operations)
    {
        if (_grown is null)
            AddWritersOf(WriterOf(_accesses[access].Expected), isListed, operations);
        else
            AddAllWriters(isListed, operations);
    }

    private void AddWritersOf(int last, bool[] isListed, Stack<int> operations)
    {
        // If a writer is listed, so are the earlier writers of the same value. The initial value is the earliest.
        for (var writer = last - 1;
            writer != None && writer != _initialNode && !isListed[writer];
            writer = _nodes.SameValue[writer])
        {
            isListed[writer] = true;
            operations.Push(_nodes.Operation[writer]);
        }
    }

    private void AddAllWriters(bool[] isListed, Stack<int> operations)
    {
        if (isListed[_initialNode])
            return;
        isListed[_initialNode] = true;
        foreach (var access in _own)
        {
            if (_accesses[access].Effect != AccessEffect.None)
                operations.Push(_nodes.Operation[access]);
        }
    }

    /// <summary>
    /// For each value that only one access can have written, adds the operations that certainly found it. They must
    /// take effect before the value is overwritten.
    /// </summary>
    public void AddReaders(Dictionary<(string Key, string? Value), List<int>> readers)
    {
        if (_isOpaque)
            return;
        foreach (var access in _own)
        {
            var node = _nodes.Source[access];
            if (node == None || !IsUnique(node, out var value))
                continue;
            var key = (_accesses[access].Key, value);
            if (!readers.TryGetValue(key, out var found))
                readers.Add(key, found = []);
            found.Add(_nodes.Operation[access]);
        }
    }

    /// <summary>Finds the value of a node. Returns false if another node may have the same value.</summary>
    private bool IsUnique(int node, out string? value)
    {
        if (_grownTo.TryGetValue(node, out var grown))
        {
            value = grown.ToString();
            return true;
        }

        value = node == _initialNode ? _initial : _accesses[node].Value;
        return (node == _initialNode || _accesses[node].Effect == AccessEffect.Write)
            && _nodes.SameValue[WriterOf(value) - 1] == None
            && (_grown is null || string.IsNullOrEmpty(value) || _grown.TakeApart(value, _meter).Ways == 1);
    }
}
