namespace RaftKv.Consensus;

// A follower that has got a snapshot needs all entries after it, and one that restarts needs those that it has missed.
// The log in memory may have dropped them by then, so the leader sends them from its disk. Server/Replicas/README.md
// says why the follower catches up this way.
public sealed partial class Raft
{
    /// <summary>
    /// A follower that is catching up may be silent for so many election timeouts. A restore fills the heap, so long
    /// pauses are common then, and another snapshot would only repeat them.
    /// </summary>
    private const int SilentTimeoutsInCatchUp = 30;

    /// <summary>How long a follower that was far behind may take for the rest, in election timeouts.</summary>
    private const int TimeoutsToReturn = 30;

    private SpilledRange? _spilled;

    /// <summary>The last leader that this server has followed since it led itself.</summary>
    private NodeId _predecessor;

    /// <summary>
    /// The position from which entries are cheaper than a snapshot, for a follower that has all earlier ones. The
    /// driver measures that before each compaction.
    /// </summary>
    internal LogIndex FirstWorthKeeping { get; set; } = new(long.MaxValue);

    /// <summary>The position after which this leader can send entries, from its memory or from its disk.</summary>
    private LogIndex SendableBase =>
        _spilled?.LastIndex >= Log.BaseIndex ? LogIndex.Min(_spilled.BaseIndex, Log.BaseIndex) : Log.BaseIndex;

    /// <summary>The lowest position after which this leader keeps the entries for a follower.</summary>
    /// <param name="from">Followers before this position do not count, because they need another snapshot.</param>
    /// <returns><see langword="null"/> if there is no such follower.</returns>
    internal LogIndex? OldestAwaited(LogIndex from)
    {
        LogIndex? oldest = null;
        foreach (var follower in _followers)
        {
            if (AwaitedPosition(follower) is not { } position)
                continue;
            // The acknowledgements of a distant follower can lag behind for good, although it lacks no earlier entry.
            var isOnItsWay = follower.State == ReplicationState.Replicate && follower.Next > from;
            if (isOnItsWay && from >= FirstWorthKeeping)
                position = LogIndex.Max(position, from);
            if (position >= from)
                oldest = LogIndex.Min(oldest ?? position, position);
        }

        return oldest;
    }

    /// <summary>
    /// Whether a follower is absent or still catching up, but needs no snapshot from this leader. Another leader
    /// would not know which entries to keep for it.
    /// </summary>
    internal bool ReliesOnThisLeader(Progress follower, bool isConnected) =>
        TakesEntries(follower) && follower.State != ReplicationState.Snapshot
        && follower.Position is { } position && position >= SendableBase
        && (!isConnected || IsFarBehind(follower) || IsReturning(follower));

    private bool IsFarBehind(Progress follower) => follower.Position < Log.BaseIndex || IsSilent(follower);

    /// <summary>A follower that is always slow does not count for ever, or its leader could never hand over.</summary>
    private bool IsReturning(Progress follower) =>
        follower.FarBehindAt > _now - (_options.ElectionTimeout.Ticks * TimeoutsToReturn)
        && !follower.HasCaughtUp(_now, _options.ElectionTimeout.Ticks);

    /// <summary>Whether a follower will ask for more of its snapshot.</summary>
    internal bool IsReceivingSnapshot(NodeId id) =>
        Follower(id) is { State: ReplicationState.Snapshot } follower && IsCatchingUp(follower);

    /// <summary>The position after which a follower needs the entries, if they are kept for it.</summary>
    private LogIndex? AwaitedPosition(Progress follower)
    {
        if (follower.State == ReplicationState.Snapshot)
            return IsCatchingUp(follower) ? follower.SnapshotProgress.Snapshot.Index : null;
        if (!TakesEntries(follower))
            return null;
        // An absent follower has no deadline, because its start takes as long as its data needs.
        return IsCatchingUp(follower) || follower.Position >= FirstWorthKeeping ? follower.Position : null;
    }

    private bool TakesEntries(Progress follower) =>
        Role == Role.Leader && !follower.IsRemoved && !HasLostData(follower);

    private bool IsCatchingUp(Progress follower)
    {
        if (!TakesEntries(follower) || IsLongSilent(follower))
            return false;
        if (follower.State == ReplicationState.Snapshot)
            return follower.SnapshotProgress.Offset > 0 || !IsSilent(follower);
        return follower.Snapshots.HasInstalled || (follower.Position < Log.BaseIndex && !IsSilent(follower));
    }

    private bool IsSilent(Progress follower) => SilenceOf(follower) >= _options.ElectionTimeout;

    private bool IsLongSilent(Progress follower) =>
        SilenceOf(follower) / SilentTimeoutsInCatchUp >= _options.ElectionTimeout;

    /// <summary>
    /// A leader that hands over in order to restart never answers its successor. But it has had this whole log, except
    /// for what its disk had not flushed. Other silent members may have been down for long, so they get no such credit.
    /// </summary>
    private void ExpectPredecessor()
    {
        Follower(_predecessor)?.AssumedMatch = Log.BaseIndex;
        _predecessor = NodeId.None;
    }

    private bool NeedsSnapshot(Progress follower) =>
        LacksDroppedEntries(follower) || MustBeginWithSnapshot(follower)
        || (follower.WantsSnapshotAt == follower.Match && follower.Match < Snapshot.Index);

    private bool LacksDroppedEntries(Progress follower) => follower.State == ReplicationState.Probe
        ? follower.Next <= SendableBase
        : follower.Next <= Log.BaseIndex && follower.Match < SendableBase;

    private Term SendableTermAt(LogIndex index) => index < Log.BaseIndex ? _spilled!.TermAt(index) : Log.TermAt(index);

    private void CountCompaction()
    {
        foreach (var follower in _followers)
        {
            if (IsLongSilent(follower))
                follower.Snapshots.Restart();
            follower.Snapshots.Compacted(isBehind: follower.Match < Log.BaseIndex);
        }
    }

    /// <summary>
    /// Asks for the next spilled entries. Their window begins at one message and grows with each acknowledgement,
    /// because a follower with a full log drops them for as long as its restore takes.
    /// </summary>
    private void AskForSpilled(Progress follower)
    {
        var inflights = follower.Inflights;
        if (follower.AwaitsSpilled || inflights.IsFull || inflights.Count > inflights.Acknowledged
            || inflights.Bytes > follower.SpilledWindowBytes)
            return;
        follower.AwaitsSpilled = true;
        _effects.SpillReads.Add((follower.Id, follower.Next));
    }

    private void OnSpillRead(NodeId to, ReadOnlyMemory<LogEntry> read, long windowBytes)
    {
        if (Follower(to) is not { } follower)
            return;
        follower.AwaitsSpilled = false;
        follower.SpilledWindowBytes = windowBytes;
        var takesEntries = Role == Role.Leader && !NeedsSnapshot(follower)
            && follower is { State: ReplicationState.Replicate, Inflights.IsFull: false };
        if (!takesEntries || read.IsEmpty || read.Span[0].Index != follower.Next)
            return;
        var entries = RaftLog.Limit(read, _options.MaxAppendBytes, out var bytes);
        SendAppend(follower, ++_lastNumber, entries);
        follower.EntriesSent(entries.Span[^1].Index, bytes);
    }
}
