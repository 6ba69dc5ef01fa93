using Microsoft.Extensions.Logging;
using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>Log messages of a replica.</summary>
internal static partial class ReplicaLog
{
    [LoggerMessage(1, LogLevel.Critical, "{Node} stops: {Reason}")]
    public static partial void Failed(ILogger logger, string node, string reason, Exception? fault);

    [LoggerMessage(2, LogLevel.Information, "{Node} is {Role} in term {Term}; leader {Leader}")]
    public static partial void RoleChanged(ILogger logger, string node, Role role, Term term, NodeId leader);

    [LoggerMessage(EventId = 6, Message = "{Node} {What}")]
    public static partial void Noticed(ILogger logger, LogLevel level, string node, string what);

    [LoggerMessage(5, LogLevel.Warning,
        "{Node} is leaving the cluster: entry {Index} removes it when committed. Stop it when `client members` "
        + "no longer lists it. To return, it needs a new id")]
    public static partial void Removed(ILogger logger, string node, LogIndex index);

    [LoggerMessage(3, LogLevel.Information, "{Node} has saved snapshot {Snapshot} of {Bytes} bytes")]
    public static partial void SnapshotSaved(ILogger logger, string node, SnapshotId snapshot, long bytes);

    [LoggerMessage(4, LogLevel.Information, "{Node} has restored snapshot {Snapshot} from the leader")]
    public static partial void SnapshotRestored(ILogger logger, string node, SnapshotId snapshot);

    [LoggerMessage(10, LogLevel.Information,
        "the store has recorded format {Protocol}, which all members have; a release without that format can neither "
        + "read this data nor join the cluster")]
    public static partial void Upgraded(ILogger logger, int protocol);

    [LoggerMessage(9, LogLevel.Warning,
        "{Node} was busy for {Milliseconds} ms: {LongestMilliseconds} ms were spent on {Work}{Unreported}")]
    public static partial void LongTurn(
        ILogger logger, NodeId node, long milliseconds, long longestMilliseconds, string work,
        string unreported);
}
