using RaftKv.Consensus;
using RaftKv.Server;

namespace RaftKv.Sim.Cluster;

/// <summary>
/// The work that a repaired group must do by itself while its log grows, whatever has failed before: each member cuts
/// its log, and the leader ends leases and compacts the history.
/// </summary>
internal sealed class RoutineDuties(SimCluster cluster, KnownGroup group)
{
    public const string Property = "routine work runs again after the faults";

    /// <summary>A member whose options allow more entries between two snapshots would make the seed too long.</summary>
    public const int MostEntries = 60;

    /// <summary>An entry takes at least this much memory: its index, its term and its payload.</summary>
    private const int LeastEntryBytes = 32;

    private readonly LogIndex _committedAtStart = group.Checks.LastCommitted;

    /// <summary>The leader of the newest term; null if no server leads.</summary>
    public KvServer? Leader => cluster.ServersOf(group)
        .Where(server => server.Replica.Raft.Role == Role.Leader)
        .MaxBy(server => server.Replica.Raft.Term);

    /// <returns>A duty that is still open; null if there is none.</returns>
    public string? FindOpen()
    {
        if (Leader is not { } leader)
            return $"{group.Id} has no leader";
        var members = leader.Replica.Raft.Configuration;
        var uncut = cluster.ServersOf(group)
            .FirstOrDefault(server => members.Find(server.Replica.Raft.Id) is not null && MustCutLog(server));
        return uncut?.Replica.Raft is { } raft
            ? $"{raft.Id} still has the entries {raft.FirstIndex} to {raft.LastIndex} of {group.Id}"
            : FindOpenAt(leader);
    }

    private bool MustCutLog(KvServer server)
    {
        var options = cluster.MachineOf(server).Node!.Options.Replica;
        var bytesForState = server.StateMachine.StateBytes * options.SnapshotLogPercent / 100;
        var entries = options.SnapshotEveryEntries + (bytesForState / LeastEntryBytes);
        var raft = server.Replica.Raft;
        if (entries > MostEntries || server.Replica.Owner.KeepsLog)
            return false;
        return raft.Snapshot.Index <= _committedAtStart
            || _committedAtStart - raft.FirstIndex > options.TrailingEntries;
    }

    private string? FindOpenAt(KvServer leader)
    {
        var store = leader.StateMachine;
        // An alarm may forbid all changes until a client disarms it.
        if (store.Alarms.Raised.Count > 0)
            return null;
        if (store.NextLeaseDueMs < store.TimeMs)
            return $"a lease of {group.Id} is overdue by {store.TimeMs - store.NextLeaseDueMs} ms";
        var mostBytes = cluster.MachineOf(leader).Node!.Options.KeyValue.MaxHistoryBytes;
        var isTooLong = mostBytes > 0 && store.HistoryBytes > mostBytes;
        // A revision stays or goes as a whole, so the oldest one may reach beyond the limit.
        return isTooLong && store.History.RevisionWithin(mostBytes) > store.OldestRevision
            ? $"{group.Id} has {store.HistoryBytes} bytes of history, but MaxHistoryBytes is {mostBytes}"
            : null;
    }
}
