using RaftKv.Consensus;
using RaftKv.Diagnostics;

namespace RaftKv.Server;

/// <summary>The state machine in a replica: applying entries, and taking, sending and receiving snapshots.</summary>
public sealed partial class Replica<TResult>
{
    private static readonly ProposalOutcome<TResult> _logTooLong = new(
        ProposalStatus.Busy, default, NodeId.None, "the log grows faster than snapshots are saved");

    private readonly StateHashes _hashes = new();
    private EntryTraces? _traces;
    private LogIndex _applied;

    /// <summary>The snapshot that the state machine has cut or restored last, whether it was stored or not.</summary>
    private SnapshotId _lastCut;
    private bool _restoring;
    private bool _savingSnapshot;
    private bool _storing;

    /// <inheritdoc/>
    IReadOnlyList<StateHash> IReplica.StateHashes => _machine.StateHash == 0 || _restoring
        ? [] : [.. _hashes.Latest, new StateHash(_applied, _machine.StateHash)];

    /// <summary>
    /// Whether the log could use up the memory before the snapshot is saved that lets this replica shorten it.
    /// </summary>
    private bool IsLogTooLong => _savingSnapshot && _raft.Log.PayloadBytes >= _options.MaxLogBytes;

    /// <returns>Whether something was applied and the replica continues.</returns>
    private bool ApplyCommitted()
    {
        if (_restoring || _applied >= _raft.CommitIndex)
            return false;
        while (_applied < _raft.CommitIndex && !_stopped)
        {
            var entry = _raft.Log[_applied.Next];
            if (entry.Index != _applied.Next)
                throw new InvariantViolationException(
                    "applied in order", $"entry {entry.Index} follows applied index {_applied}");
            var result = entry.Kind == EntryKind.Command ? _machine.Apply(entry.Index, entry.Data) : default;
            _applied = entry.Index;
            _hashes.Applied(_applied, _machine);
            _observer?.Applied(entry);
            _traces?.Applied(entry.Index);
            _pending.Applied(entry.Index, entry.Term, result);
            _watch.Measure(TurnWork.Entry, entry.Index.Value, entry.Data.Length);
            if (_compaction.Applied(entry, _machine.StateBytes, _machine.CanCutChanges) && !_savingSnapshot)
            {
                _ = TakeSnapshotAsync(new SnapshotId(entry.Index, entry.Term));
                _watch.Measure(TurnWork.Cut, entry.Index.Value);
            }

            // Apply a long log in several turns, for example after a restart or when a follower catches up.
            if (_watch.IsLong && _applied < _raft.CommitIndex)
            {
                ScheduleTurn();
                break;
            }
        }

        return !_stopped;
    }

    /// <summary>
    /// Describes the first command that the state machine cannot read, or that is too long to be sent to other servers.
    /// </summary>
    private string? FindUnreadable(ReadOnlySpan<LogEntry> entries)
    {
        foreach (ref readonly var entry in entries)
        {
            if (entry.Data.Length > MaxCommandBytes)
                return $"entry {entry.Index} has {entry.Data.Length} bytes; the limit is {MaxCommandBytes}";
            if (entry.Kind == EntryKind.Command && _machine.WhyUnreadable(entry.Data) is { } problem)
                return $"entry {entry.Index}: {problem}";
        }

        return null;
    }

    private void StartSnapshotWork()
    {
        if (_effects.Restore is { } snapshot)
            _ = RestoreAsync(snapshot);
        foreach (var read in _effects.SnapshotReads)
            _ = ReadSnapshotAsync(read);
        foreach (var chunk in _effects.SnapshotChunks)
        {
            // Store one piece at a time, and none during a restore, because a newer snapshot would delete the file that
            // the restore reads. The leader sends the piece again.
            if (!_restoring && !_storing)
                _ = StoreSnapshotAsync(chunk);
        }
    }

    /// <summary>Makes a snapshot durable: the changes since the last one if possible, or the whole state.</summary>
    private async Task TakeSnapshotAsync(SnapshotId snapshot, bool mustBeWhole = false)
    {
        _savingSnapshot = true;
        try
        {
            var isChanges = !mustBeWhole && _machine.CanCutChanges && _persister.CanExtend(_lastCut);
            _lastCut = snapshot;
            using var cut = new ReplicaCut(
                _raft.ConfigurationAt(snapshot.Index), isChanges ? _machine.CutChanges() : _machine.Cut());
            var bytes = await _persister.SaveSnapshotAsync(
                snapshot, cut, static async () => await Task.Yield(), isChanges);
            if (bytes is null || _stopped)
                return;
            ReplicaLog.SnapshotSaved(_logger, _name, snapshot, bytes.Value);
            if (snapshot.Index > _raft.Snapshot.Index)
            {
                var through = _compaction.LastEntryToDrop(snapshot.Index, _raft.Log, _raft.OldestSnapshotInTransfer);
                Enqueue(Input.SnapshotTaken(snapshot, through));
            }
        }
        catch (Exception fault)
        {
            Fail(fault);
        }
        finally
        {
            _savingSnapshot = false;
        }
    }

    private void Decide(in ProposalResult result)
    {
        _traces?.Decide(result, _raft);
        _pending.Decide(result, _raft.Leader);
    }

    private void DecideRead(in ReadResult result)
    {
        _observer?.ReadDecided(result);
        _pendingReads.Decide(result, _raft.Leader);
    }

    private async Task RestoreAsync(SnapshotId snapshot)
    {
        _restoring = true;
        try
        {
            var restore = new ReplicaRestore(_machine.BeginRestore());
            await _persister.RestoreSnapshotAsync(snapshot, restore);
            if (_stopped)
                return;
            var configuration = _raft.ConfigurationAt(snapshot.Index);
            if (!configuration.Equals(restore.Configuration))
                throw new InvariantViolationException(
                    "configuration is a function of snapshot and log",
                    $"snapshot {snapshot} holds configuration {restore.Configuration}, but {_raft.Id} has "
                    + $"{configuration} in force at index {snapshot.Index}");

            _restoring = false;
            (_applied, _lastCut) = (snapshot.Index, snapshot);
            _compaction.Restart();
            _observer?.Restored(snapshot);
            ReplicaLog.SnapshotRestored(_logger, _name, snapshot);
            _pending.Skipped(snapshot.Index);
            _pendingReads.Applied(_applied);
            ScheduleTurn();
        }
        catch (Exception fault)
        {
            Fail(fault);
        }
    }

    private async Task ReadSnapshotAsync(SnapshotRead read)
    {
        try
        {
            var chunk = await _persister.ReadSnapshotAsync(read.Snapshot, read.Offset, read.To);
            if (!_stopped)
                Enqueue(Input.SnapshotRead(
                    read, new InstallSnapshot(chunk.Snapshot, chunk.Offset, chunk.TotalBytes, chunk.Data)));
        }
        catch (Exception fault)
        {
            Fail(fault);
        }
    }

    private async Task StoreSnapshotAsync(Message message)
    {
        _storing = true;
        try
        {
            var chunk = message.InstallSnapshot;
            var (nextOffset, complete) = await _persister.StoreChunkAsync(
                chunk.Snapshot, chunk.Offset, chunk.TotalBytes, chunk.Data);
            if (!_stopped && !_restoring)
                Enqueue(Input.SnapshotStored(message, nextOffset, complete));
        }
        catch (Exception fault)
        {
            Fail(fault);
        }
        finally
        {
            _storing = false;
        }
    }
}
