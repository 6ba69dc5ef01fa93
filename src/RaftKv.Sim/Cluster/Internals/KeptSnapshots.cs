using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Server;
using RaftKv.Storage;

namespace RaftKv.Sim.Cluster;

/// <summary>
/// Finds a replaced snapshot that a server keeps although its reader has long been silent. A slow disk may delay a
/// deletion for any time, so only a cluster at rest is judged.
/// </summary>
internal sealed class KeptSnapshots
{
    /// <summary>Snapshots that were written before the last read, and come into force only after it.</summary>
    public const int SnapshotsUnderWay = 2;

    private readonly Machine _machine;
    private readonly KvServer _server;
    private SnapshotId _inForce;
    private string? _oldest;
    private int _snapshotsSinceRead;

    public KeptSnapshots(Machine machine, KvServer server)
    {
        _machine = machine;
        _server = server;
        Moments.Listener += moment =>
        {
            if (moment is Moment.SnapshotReadByClient or Moment.SnapshotChunkStored && server.Node.Loop.IsCurrent)
                _snapshotsSinceRead = 0;
        };
    }

    public void TurnEnded()
    {
        var raft = _server.Replica.Raft;
        if (raft.Snapshot != _inForce)
        {
            _inForce = raft.Snapshot;
            var oldest = FindOldestReplaced();
            _snapshotsSinceRead = oldest is not null && oldest == _oldest ? _snapshotsSinceRead + 1 : 0;
            _oldest = oldest;
        }

        if (_snapshotsSinceRead > 0 && raft.Role == Role.Leader
            && raft.Followers.Any(static follower => follower.State == ReplicationState.Snapshot))
            _snapshotsSinceRead = 0;
    }

    /// <returns>Null if each snapshot may have a reader.</returns>
    public string? ProblemAtRest()
    {
        var patience = _server.Node.Options.Storage.Sizes.FilesBehindReader + SnapshotsUnderWay;
        return _snapshotsSinceRead > patience && FindOldestReplaced() == _oldest
            ? $"{_machine.Address} keeps {_oldest}, which nobody has read during {_snapshotsSinceRead} later snapshots"
            : null;
    }

    private string? FindOldestReplaced()
    {
        var group = _server.Node.Options.StoredAs(_server.Group, _server.Replica.Raft.Id);
        var whole = _machine.Files.WholeSnapshotsOf(group).FindAll(each => each.Index <= _inForce.Index);
        return whole.Count > 1 ? SnapshotHeader.FileName(group, whole.MinBy(each => each.Index)) : null;
    }
}
