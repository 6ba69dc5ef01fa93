using RaftKv.Consensus;
using RaftKv.Server;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Cluster;

/// <summary>Requires that each line in a node's log is true and needed, and that no important one is missing.</summary>
internal sealed class LogClaims(NodeMonitor monitor)
{
    private readonly HashSet<SnapshotId> _snapshots = [];
    private (Role Role, Term Term, NodeId Leader) _role;
    private long? _fullAt;
    private bool _hasSaidWhy;
    private bool _hasSaidRemoved;

    /// <summary>
    /// The snapshots that leaders have sent since the last restore. A node that reaches such a state by its own log
    /// keeps the file, and has neither saved nor restored it.
    /// </summary>
    public HashSet<SnapshotId> Unrestored { get; } = [];

    public void Check(LoggedLine line)
    {
        if (line.Event == "LogCall")
            monitor.Administration.Audited(line);
        var isOfFirstGroup = line["Node"] is string node && !node.Contains(' ', StringComparison.Ordinal);
        if (!(isOfFirstGroup ? IsRightForReplica(line) : IsRightForNode(line)))
            monitor.Fail($"has no reason to log: {line}");
    }

    /// <summary>Says what the log of a node at rest lacks; null if there is nothing.</summary>
    public string? Omission(KvServer server)
    {
        var raft = server.Replica.Raft;
        if (raft.Leader != NodeId.None && _role != (raft.Role, raft.Term, raft.Leader))
            return $"has last logged {_role}, but follows {raft.Leader} in term {raft.Term}";
        if (raft.IsRemoved && !_hasSaidRemoved)
            return "has not logged its removal";
        if (_snapshots.Count == 0 || Unrestored.Contains(raft.Snapshot))
            return null;
        return raft.Snapshot.Index > _snapshots.Max(snapshot => snapshot.Index)
            ? $"has not logged snapshot {raft.Snapshot}"
            : null;
    }

    private bool IsRightForNode(LoggedLine line) => line.Event switch
    {
        "Closed" or "ClosedAgain" => line["Others"] is null or > 0L && !Equals(line["Reason"], line["Address"]),
        "LogSkipped" => line["Count"] is > 0L,
        "LogFull" or "LogRefusal" => monitor.Server?.Node.GroupCount != 1 || IsFirstInSecond(),
        "OtherShards" => line["Wanted"] is > 0 && !Equals(line["Wanted"], line["Stored"]),
        "Converted" or "TooLarge" => false,
        _ => true,
    };

    private bool IsRightForReplica(LoggedLine line)
    {
        switch (line.Event)
        {
            case nameof(ReplicaLog.RoleChanged):
                var before = _role;
                _role = ((Role)line["Role"]!, (Term)line["Term"]!, (NodeId)line["Leader"]!);
                var isExplained = before.Role != Role.Leader || _hasSaidWhy;
                _hasSaidWhy = false;
                return _role != before && isExplained;
            case nameof(ReplicaLog.Noticed):
                _hasSaidWhy = true;
                return true;
            case nameof(ReplicaLog.Removed):
                _hasSaidRemoved = true;
                return monitor.Server?.Replica.Raft.IsRemoved != false;
            case nameof(ReplicaLog.SnapshotSaved) or nameof(ReplicaLog.SnapshotRestored):
                _snapshots.Add((SnapshotId)line["Snapshot"]!);
                return line["Bytes"] is null or > 0L;
            default:
                return true;
        }
    }

    /// <summary>A full store refuses many writes, and must not log each one.</summary>
    private bool IsFirstInSecond()
    {
        var isFirst = _fullAt is not { } last || monitor.Time.GetElapsedTime(last) >= TimeSpan.FromSeconds(1);
        _fullAt = monitor.Time.GetTimestamp();
        return isFirst;
    }
}
