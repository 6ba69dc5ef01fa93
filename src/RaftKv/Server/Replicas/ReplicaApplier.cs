using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Scheduling;

namespace RaftKv.Server;

/// <summary>Applies the committed entries of a replica to its state machine, and answers those who wait.</summary>
internal sealed class ReplicaApplier<TResult>(
    Replica<TResult> replica, Raft raft, IReplicaMachine<TResult> machine, ReplicaInbox inbox, TurnMonitor monitor,
    ReplicaPeers peers, ReplicaObserver? observer, long snapshotEveryEntries) : ICommandFeed
{
    private readonly StateHashes _hashes = new(raft.Options.Sizes);
    private bool _waitsForBudget;
    private bool _waitsForDisk;
    private bool _isSnapshotDue;

    /// <summary>The last entry that the state machine has applied, or that its snapshot contains.</summary>
    public required LogIndex Applied { get; set; }

    /// <summary>Holds entries back, for tests and the simulator. After a no, schedule a turn to ask again.</summary>
    public Func<LogEntry, bool> MayApply { get; set; } = static _ => true;

    /// <inheritdoc cref="IReplica.StateHashes"/>
    public IReadOnlyList<StateHash> Hashes => machine.StateHash == 0 || !replica.State.IsConsistent
        ? [] : [.. _hashes.Latest, new StateHash(Applied, machine.StateHash)];

    /// <summary>The approximate memory of the committed entries that wait. Do not ask during a restore.</summary>
    public long UnappliedBytes => Applied < raft.CommitIndex
        ? CompactionPolicy.MemoryOf(raft.Log) / (raft.LastIndex - raft.Log.BaseIndex) * (raft.CommitIndex - Applied)
        : 0;

    private TurnShare? Share => replica.Owner.ApplyShare;

    /// <summary>Applies committed entries until none is left, or the rest must wait for a later turn.</summary>
    /// <returns>Whether something was applied and the replica continues.</returns>
    public bool ApplyCommitted()
    {
        if (replica.State.IsRestoring || _waitsForDisk || Applied >= raft.CommitIndex)
            return false;
        while (Applied < raft.CommitIndex && !replica.IsStopped)
        {
            var entry = raft.Log[Applied.Next];
            if (entry.Index != Applied.Next)
                throw new InvariantViolationException(
                    "applied in order", $"entry {entry.Index} follows applied index {Applied}");
            // The node may wait for a file, which a withdrawn one never writes.
            if (replica.Owner.IsWorkerBusy || !(raft.HasCommittedAlone || peers.MayApply(entry)) || !MayApply(entry))
                break;
            var wasBegun = replica.State.Stage == StateStage.Applying;
            if (!wasBegun)
                replica.UserCommands?.Replay.Admit(entry);
            if (Share is { HasBudget: false } || !TryApply(entry, out var result))
            {
                ContinueLater();
                break;
            }

            Applied = entry.Index;
            _hashes.Applied(Applied, machine);
            if (!raft.HasCommittedAlone)
                observer?.Applied(entry);
            replica.Traces?.Applied(entry.Index);
            replica.Proposals.Applied(entry.Index, entry.Term, result);
            replica.UserCommands?.Submissions.Applied(entry, result);
            monitor.Measure(TurnWork.Entry, entry.Index.Value, entry.Data.Length);
            _isSnapshotDue |= replica.Snapshots.CountApplied(entry);
            // Within a batch, the state is ahead of this entry.
            if (machine.IsApplying)
                continue;
            if (_isSnapshotDue && replica.Snapshots.TryTake(entry))
                monitor.Measure(TurnWork.Cut, entry.Index.Value);
            _isSnapshotDue = false;

            // Apply a long log in several turns, for example after a restart or when a follower catches up.
            // Reads that have waited for a long command come before the next one.
            if ((monitor.IsLong || wasBegun) && Applied < raft.CommitIndex)
            {
                inbox.ScheduleTurn();
                break;
            }
        }

        return !replica.IsStopped;
    }

    public LogEntry? NextInBatch(LogIndex last)
    {
        if (last >= raft.CommitIndex || NeedsStateAfter(last))
            return null;
        var next = raft.Log[last.Next];
        var isReady = next.Kind == EntryKind.Command && replica.UserCommands?.Replay.IsReadable(next) != false
            && MayApply(next);
        return isReady ? next : null;
    }

    public void BatchEnded() => inbox.ScheduleTurn();

    /// <summary>All replicas take their hashes, and usually their snapshots, after the same entries.</summary>
    private bool NeedsStateAfter(LogIndex index) =>
        index.Value % raft.Options.Sizes.EntriesBetweenHashes == 0 || index.Value % snapshotEveryEntries == 0;

    /// <summary>Asks for a later turn. Groups queue for the share, so a long command holds up no other group.</summary>
    private void ContinueLater()
    {
        // The end of a batch asks for a turn itself.
        if (machine.RunsOffLoop)
            return;
        if (replica.Owner.BeginDiskWait(LaterCommands()) is { } wait)
        {
            _waitsForDisk = true;
            replica.Background.Run(_ => wait, then: OnDisk);
        }
        else if (Share is not { HasBudget: false })
        {
            inbox.ScheduleTurn();
        }
        else if (!_waitsForBudget)
        {
            _waitsForBudget = true;
            Share.WhenBudget(OnBudget);
        }
    }

    private IEnumerable<ReadOnlyMemory<byte>> LaterCommands()
    {
        for (var index = Applied.Next.Next; index <= raft.CommitIndex; index = index.Next)
        {
            if (raft.Log[index] is { Kind: EntryKind.Command } entry)
                yield return entry.Data;
        }
    }

    private void OnDisk()
    {
        _waitsForDisk = false;
        inbox.ScheduleTurn();
    }

    private void OnBudget()
    {
        _waitsForBudget = false;
        inbox.RunTurn();
    }

    /// <summary>Applies an entry, or the next slice of a long command.</summary>
    /// <returns>Whether the entry is applied in full.</returns>
    private bool TryApply(in LogEntry entry, out TResult? result)
    {
        if (entry.Kind != EntryKind.Command)
        {
            result = default;
            return true;
        }

        if (replica.State.Stage != StateStage.Applying)
            replica.State.Enter(StateStage.Applying);
        var isApplied = machine.TryApply(entry, this, out result);
        if (!machine.IsApplying)
            replica.State.Enter(StateStage.Consistent);
        return isApplied;
    }
}
