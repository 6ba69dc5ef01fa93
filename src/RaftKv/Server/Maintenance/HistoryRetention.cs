using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>
/// Says which history the options no longer want. Every member notes when it reached its revisions, so that a new
/// leader need not wait for a whole period.
/// </summary>
internal sealed class HistoryRetention(
    KvOptions options, KvStateMachine machine, MemoryGuard memory, DiskGuard disks, LiveSettings settings,
    TimeProvider time)
{
    /// <summary>The time between two notes. As in etcd, it is a tenth of the period, and at most 6 minutes.</summary>
    private readonly TimeSpan _noteInterval = new(Math.Min(options.KeepHistoryFor.Ticks, TimeSpan.TicksPerHour) / 10);

    private readonly Queue<(long At, long Revision)> _notes = [];
    private long _lastNote = time.GetTimestamp();
    private long _lastCount = time.GetTimestamp();

    // The history before this revision is too old, by time or by the number of revisions.
    private long _expired;

    /// <summary>The revision to compact to; 0 if all history may stay.</summary>
    public long Due
    {
        get
        {
            var most = settings.HistoryShareBytes ?? options.MaxHistoryBytes;
            most = Math.Min(most, disks.HistoryLimitBytes ?? most);
            var revision = most > 0 && (machine.HistoryBytes > most || memory.IsHistoryTooLarge)
                ? Math.Max(_expired, machine.History.RevisionWithin(Math.Min(most, machine.HistoryBytes) / 4 * 3))
                : _expired;
            return revision > machine.OldestRevision ? revision : 0;
        }
    }

    /// <inheritdoc cref="MemoryGuard.IsCompactionUrgent"/>
    public bool IsUrgent => memory.IsCompactionUrgent;

    /// <summary>The time until <see cref="Check"/> has something to do.</summary>
    public TimeSpan UntilNextCheck
    {
        get
        {
            var next = TimeSpan.MaxValue;
            if (options.KeepRevisions > 0)
                Include(_lastCount, options.KeepRevisionsInterval);
            if (options.KeepHistoryFor > TimeSpan.Zero)
                Include(_lastNote, _noteInterval);
            if (_notes.TryPeek(out var oldest))
                Include(oldest.At, options.KeepHistoryFor);
            return next;

            void Include(long began, TimeSpan period)
            {
                var left = period - time.GetElapsedTime(began);
                if (left < next)
                    next = left;
            }
        }
    }

    /// <summary>A command that is applied in part may have raised the revision, which no client sees yet.</summary>
    private long VisibleRevision =>
        ((IAppliesInSlices<KvResult>)machine).IsApplying ? machine.Revision - 1 : machine.Revision;

    /// <summary>Notes the revision, and finds old history. Call it in time, whether or not this member leads.</summary>
    public void Check()
    {
        if (options.KeepRevisions > 0 && time.GetElapsedTime(_lastCount) >= options.KeepRevisionsInterval)
        {
            _lastCount = time.GetTimestamp();
            _expired = Math.Max(_expired, machine.Revision - options.KeepRevisions);
        }

        if (options.KeepHistoryFor == TimeSpan.Zero)
            return;
        if (time.GetElapsedTime(_lastNote) >= _noteInterval)
            _notes.Enqueue((_lastNote = time.GetTimestamp(), VisibleRevision));
        while (_notes.TryPeek(out var note) && time.GetElapsedTime(note.At) >= options.KeepHistoryFor)
            _expired = Math.Max(_expired, _notes.Dequeue().Revision);
    }
}
