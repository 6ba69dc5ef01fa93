using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Server;

namespace RaftKv.Sim.Cluster;

/// <summary>
/// Requires that a server begins a snapshot before it has applied twice as much as its options allow. It counts only
/// payloads, which are less than the log's memory. <see cref="RoutineDuties"/> requires that snapshots end.
/// </summary>
internal sealed class SnapshotPace(Machine machine, KvServer server)
{
    public const string Property = "snapshots keep the pace of their options";

    private const int Tolerance = 2;

    private SnapshotId _lastCut;
    private long _bytes;

    /// <summary>The smallest state since the last snapshot. A state that grows must not put the next one off.</summary>
    private long _leastStateBytes = long.MaxValue;

    /// <summary>The entries in a row at which the size of the state was no reason to wait.</summary>
    private long _entries;

    public void Applied(LogEntry entry)
    {
        // A shard may apply entries while its node still starts.
        if (machine.Node?.Options.Replica is not { } options)
            return;
        var replica = server.Replica;
        // A class keeps its log for a replay, and a server without its files or without room writes nothing.
        var mayWait = replica.Snapshots.IsSaving || replica.Owner.KeepsLog || replica.Raft.IsWithdrawn
            || !replica.Snapshots.HasDiskForNext;
        if (mayWait || replica.Snapshots.LastCut != _lastCut)
        {
            _lastCut = replica.Snapshots.LastCut;
            (_bytes, _entries, _leastStateBytes) = (0, 0, long.MaxValue);
            return;
        }

        // This entry may be the one that makes a snapshot due, so it counts only next time.
        if (FindExceeded(options) is { } option)
        {
            throw new InvariantViolationException(
                Property,
                $"{replica.Raft.Id} applies entry {entry.Index} of {server.Group}, {_bytes} bytes after its snapshot "
                + $"{_lastCut}, but {option}");
        }

        _bytes += entry.Data.Length;
        _leastStateBytes = Math.Min(_leastStateBytes, server.StateMachine.StateBytes);
        var isWorthSaving = _bytes * 100 >= _leastStateBytes * options.SnapshotLogPercent;
        _entries = isWorthSaving ? _entries + 1 : 0;
    }

    private string? FindExceeded(ReplicaOptions options)
    {
        if (_entries / Tolerance >= options.SnapshotEveryEntries)
            return $"SnapshotEveryEntries is {options.SnapshotEveryEntries}";
        if (_entries > 0 && _bytes / Tolerance >= options.SnapshotEveryBytes)
            return $"SnapshotEveryBytes is {options.SnapshotEveryBytes}";
        return _bytes > options.MaxLogBytes ? $"MaxLogBytes is {options.MaxLogBytes}" : null;
    }
}
