using RaftKv.Scheduling;

namespace RaftKv.KeyValue;

/// <summary>
/// The numbers of entries in key order, in runs of a limited length. An addition or removal moves the numbers of one
/// run only, so it is fast whatever the number of entries.
/// </summary>
internal sealed class SortedEntries(EntryTable entries, int runLength, WorkMeter work)
{
    private readonly List<Run> _runs = [];

    // The lengths of the runs. When a run comes or goes, the next count builds them again.
    private PrefixSums? _lengths;

    // Changes when the position of an enumeration may have moved.
    private long _changes;

    // The run of the last search.
    private int _recent;

    /// <summary>The memory of the runs. All but the last are allocated at their full length.</summary>
    public long ResidentBytes => (long)sizeof(int) * runLength * Math.Max(0, _runs.Count - 1);

    /// <summary>All entries. Unlike a search, this leaves the run of the last search as it is.</summary>
    public IEnumerable<KvEntry> All =>
        from run in _runs
        from slot in Enumerable.Range(0, run.Count)
        select entries[run[slot]];

    /// <summary>Whether all entries have a smaller key.</summary>
    public bool EndsBefore(KvKey key) => _runs.Count == 0 || entries[_runs[^1][^1]].CompareKeyTo(key) < 0;

    /// <summary>Adds an entry. Its key must be absent.</summary>
    public void Add(KvKey key, int number)
    {
        _changes++;
        if (_runs.Count == 0)
            _runs.Add(new Run());
        var (index, slot) = PositionOf(key);
        var run = _runs[index];
        if (run.Count == runLength)
        {
            // If keys arrive in order, for example from a snapshot, leave a full run behind.
            var kept = index == _runs.Count - 1 && slot == runLength ? runLength : runLength / 2;
            _lengths = null;
            _runs.Insert(index + 1, run.SplitAt(kept, runLength));
            if (slot > kept || kept == runLength)
                (run, slot) = (_runs[index + 1], slot - kept);
        }

        run.Insert(slot, number);
        _lengths?.Add(index, 1);
    }

    /// <summary>The number of a key's entry; 0 if there is none.</summary>
    public int Find(KvKey key)
    {
        if (_runs.Count == 0)
            return 0;
        var (index, slot) = PositionOf(key);
        return slot < _runs[index].Count && entries[_runs[index][slot]].HasKey(key) ? _runs[index][slot] : 0;
    }

    /// <summary>Removes the entry of a key.</summary>
    /// <returns>Its number; 0 if there is none.</returns>
    public int Remove(KvKey key)
    {
        if (_runs.Count == 0)
            return 0;
        var (index, slot) = PositionOf(key);
        var run = _runs[index];
        if (slot == run.Count || !entries[run[slot]].HasKey(key))
            return 0;
        _changes++;
        var number = run[slot];
        run.RemoveAt(slot);
        _lengths?.Add(index, -1);
        if (run.Count == 0)
        {
            _runs.RemoveAt(index);
            _lengths = null;
            return number;
        }

        MergeIfSmall(index);
        MergeIfSmall(index - 1);
        return number;
    }

    /// <summary>The number of entries with a smaller key.</summary>
    public int CountBefore(KvKey key)
    {
        if (_runs.Count == 0)
            return 0;
        if (_lengths is null)
        {
            work.Copy((long)sizeof(int) * _runs.Count);
            _lengths = new PrefixSums([.. _runs.Select(run => run.Count)]);
        }

        var (index, slot) = PositionOf(key);
        return _lengths.SumBefore(index) + slot;
    }

    /// <summary>
    /// The entries from a key on. Entries may be added and removed during the enumeration. These may be returned or
    /// not; all others are returned.
    /// </summary>
    public IEnumerable<KvEntry> From(KvKey key)
    {
        if (_runs.Count == 0)
            yield break;
        var (index, slot) = PositionOf(key);
        var changes = _changes;
        while (index < _runs.Count)
        {
            if (slot == _runs[index].Count)
            {
                (index, slot) = (index + 1, 0);
                continue;
            }

            work.Visit();
            var entry = entries[_runs[index][slot++]];
            yield return entry;
            if (changes == _changes)
                continue;
            changes = _changes;
            if (_runs.Count == 0)
                yield break;
            (index, slot) = PositionOf(entry.Key);
            if (slot < _runs[index].Count && entries[_runs[index][slot]].HasKey(entry.Key))
                slot++;
        }
    }

    /// <summary>
    /// The position of the first entry at or after a key, or the end of the run to which the key belongs.
    /// </summary>
    private (int Run, int Slot) PositionOf(KvKey key)
    {
        work.Visit();
        var (low, high) = (0, _runs.Count - 1);
        // A deletion of a range takes the first key of a run again and again, and adds it behind the last deleted one.
        if (_recent <= high && _runs[_recent].Count > 0 && entries[_runs[_recent][0]].HasKey(key))
            return (_recent, 0);
        if (_recent == high && _runs[high] is { Count: > 0 } last && entries[last[^1]].CompareKeyTo(key) < 0)
            return (high, last.Count);
        while (low < high)
        {
            work.Visit();
            var middle = high - ((high - low) / 2);
            if (entries[_runs[middle][0]].CompareKeyTo(key) <= 0)
                low = middle;
            else
                high = middle - 1;
        }

        return (_recent = low, SlotOf(_runs[low], key));
    }

    private int SlotOf(Run run, KvKey key)
    {
        var (low, high) = (0, run.Count);
        while (low < high)
        {
            work.Visit();
            var middle = (low + high) / 2;
            if (entries[run[middle]].CompareKeyTo(key) < 0)
                low = middle + 1;
            else
                high = middle;
        }

        return low;
    }

    private void MergeIfSmall(int index)
    {
        if (index < 0 || index + 1 >= _runs.Count)
            return;
        if (_runs[index].Count + _runs[index + 1].Count > runLength / 2)
            return;
        _runs[index].Append(_runs[index + 1], runLength);
        _runs.RemoveAt(index + 1);
        _lengths = null;
    }

    private sealed class Run
    {
        private int[] _numbers = new int[8];

        public int Count { get; private set; }

        public int this[int slot] => _numbers[slot];

        public void Insert(int slot, int number)
        {
            if (Count == _numbers.Length)
                Array.Resize(ref _numbers, 2 * Count);
            Array.Copy(_numbers, slot, _numbers, slot + 1, Count - slot);
            _numbers[slot] = number;
            Count++;
        }

        public void RemoveAt(int slot)
        {
            Count--;
            Array.Copy(_numbers, slot + 1, _numbers, slot, Count - slot);
        }

        /// <summary>Moves the numbers from a slot on into a new run.</summary>
        public Run SplitAt(int slot, int runLength)
        {
            var rest = new Run();
            if (slot == Count)
                return rest;
            rest._numbers = new int[runLength];
            rest.Count = Count - slot;
            Array.Copy(_numbers, slot, rest._numbers, 0, rest.Count);
            Count = slot;
            return rest;
        }

        public void Append(Run next, int runLength)
        {
            if (Count + next.Count > _numbers.Length)
                Array.Resize(ref _numbers, runLength);
            Array.Copy(next._numbers, 0, _numbers, Count, next.Count);
            Count += next.Count;
        }
    }
}
