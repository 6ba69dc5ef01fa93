namespace RaftKv.KeyValue;

/// <summary>
/// A watcher's position in the history. It reads the changes of a range a slice at a time, and keeps no record from
/// being compacted. Read only while no command is applied in part.
/// </summary>
/// <param name="machine">The store.</param>
/// <param name="range">The range.</param>
/// <param name="revision">The first revision whose changes are wanted.</param>
/// <param name="previous">The earlier version that each event needs.</param>
internal sealed class KvEventReader(KvStateMachine machine, KvScan range, long revision, KvPrevious previous)
    : IDisposable
{
    /// <summary>The work of an event's objects, here and in the response.</summary>
    private const int EventWork = 4;

    private RangeRecords? _records;

    // The record of the present step; 0 between two steps.
    private long _number;

    // The changes of the revision Next that were returned, and those that the records have passed. The two differ
    // when a snapshot has replaced the state within a revision.
    private long _returned;
    private long _passed;
    private long _workInRevision;

    public KvScan Range => range;

    /// <summary>The first revision that has not been read in full.</summary>
    public long Next { get; private set; } = revision;

    /// <summary>Whether some changes of the revision <see cref="Next"/> have been read, but perhaps not all.</summary>
    public bool IsWithinRevision => _returned > 0;

    /// <summary>Whether that revision alone has filled a slice. Any other one only waits for the disk.</summary>
    public bool IsWithinLongRevision => IsWithinRevision && _workInRevision >= machine.Turns.SliceWork;

    /// <summary>Whether the last read has ended because the next change is on the disk.</summary>
    public bool WaitsForDisk => _number != 0;

    /// <summary>Why the next changes cannot be read; <see langword="null"/> if they can.</summary>
    public KvResult? Refusal => !machine.HasHistory || machine.AwaitsRevision
        ? KvResult.Refused(KvStatus.Busy, KvReason.NoHistory)
        : Next >= machine.OldestRevision ? null
        : KvResult.Refused(KvStatus.Rejected, KvReason.Compacted, (ulong)Next, (ulong)machine.OldestRevision);

    /// <summary>The bytes of a change's key and values.</summary>
    public static long BytesOf(KvEvent change) =>
        change.Key.Length + change.Item.Value.Length + (change.Previous?.Value.Length ?? 0);

    /// <summary>Passes over revisions that have nothing in the range, after all earlier ones were read.</summary>
    public void SkipTo(long next) => Next = next;

    /// <summary>Goes back to the first change of a revision.</summary>
    public void RewindTo(long next)
    {
        Dispose();
        Next = next;
        _returned = 0;
    }

    /// <summary>
    /// Reads the next changes, if there is no <see cref="Refusal"/>. There may be none yet. It ends within a revision
    /// only if that revision alone fills a slice, or if it <see cref="WaitsForDisk"/>.
    /// </summary>
    /// <param name="changes">Gets the changes.</param>
    /// <param name="mostBytes">After so many bytes, the read ends before the next revision.</param>
    /// <param name="bytesPerEvent">What each change counts beside its key and values.</param>
    /// <returns>The bytes of the changes.</returns>
    public long Read(List<KvEvent> changes, long mostBytes, long bytesPerEvent = 0)
    {
        if (_records is null)
        {
            _records = new RangeRecords(machine.State, range, Next);
            _passed = 0;
        }

        var budget = machine.State.Work.Budget;
        var beganWithinRevision = IsWithinRevision;
        var workBeforeRevision = budget.Total;
        var earlierWork = beganWithinRevision ? _workInRevision : 0;
        long bytes = 0;
        while (_records is not null)
        {
            if (Step(_records) is { } change)
            {
                changes.Add(change);
                bytes += bytesPerEvent + BytesOf(change);
            }

            if (!IsWithinRevision)
                (workBeforeRevision, earlierWork) = (budget.Total, 0);
            _workInRevision = earlierWork + budget.Total - workBeforeRevision;
            var ends = IsWithinRevision
                ? budget.IsSliceOver && budget.Total - workBeforeRevision >= budget.SliceWork
                : budget.IsSliceOver || bytes > mostBytes || beganWithinRevision;
            if (ends || WaitsForDisk)
                break;
        }

        if (_records is not null)
            machine.PausedEventReaders.Add(this);
        return bytes;
    }

    /// <summary>Releases the state. The next read, if there is one, finds its position again.</summary>
    public void Dispose()
    {
        _records = null;
        _number = 0;
        machine.PausedEventReaders.Remove(this);
    }

    private KvEvent? Step(RangeRecords records)
    {
        if (_number == 0)
            _number = records.Step();
        KvEvent? change = null;
        if (_number != 0 && !machine.State.TryRead(this, static reader => reader.ReadRecord(), out change))
            return null;
        _number = 0;
        if (records.NextRevision is var next && next > Next)
        {
            Next = next;
            _returned = _passed = 0;
        }

        if (records.IsComplete)
            Dispose();
        return change;
    }

    /// <returns><see langword="null"/> if the record is of another range, or was returned before.</returns>
    private KvEvent? ReadRecord()
    {
        var state = machine.State;
        var change = state.Events.Find(_number, previous);
        if (!range.Contains(change is null ? state.History.Read(_number).KeyBytes : change.Key.Span))
            return null;
        if (_passed < _returned)
        {
            _passed++;
            return null;
        }

        state.Work.Visit(EventWork);
        if (change is null)
            state.Events.Add(_number, previous, change = state.Past.EventOf(_number, previous));
        else
            state.Work.Copy(BytesOf(change));
        Next = change.Revision;
        _returned = ++_passed;
        return change;
    }
}
