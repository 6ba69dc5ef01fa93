using RaftKv.Consensus;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Search;

/// <summary>
/// Tells states apart for the search. It ignores the ids of the servers and the time, and it sees only whether terms
/// and indexes are behind, level or ahead. All facts of all servers together would make nearly every state new. So
/// there are three views: few facts about all servers, many about one server, and a message with its receiver.
/// </summary>
internal static class AbstractState
{
    /// <summary>The servers as a set: it does not matter which of them, or how many, are in one state.</summary>
    public static ulong OfCluster(CoreCluster cluster)
    {
        var highestTerm = Term.Zero;
        foreach (var server in cluster.Servers)
            highestTerm = server.Raft.Term > highestTerm ? server.Raft.Term : highestTerm;

        Span<ulong> outlines = stackalloc ulong[cluster.Servers.Length];
        // Otherwise the search would keep only the options with which a state is reached first.
        var settings = cluster.Settings;
        var state = With(
            0, settings.LeaseTakers == 0, settings.LeaseTakers == CoreSettings.AllServers, settings.HasSmallLimits);
        for (var position = 0; position < outlines.Length; position++)
        {
            var raft = cluster.Servers[position].Raft;
            if (raft.IsBlank)
                continue;
            outlines[position] = With(
                raft.Role == Role.Leader ? 1UL : 2UL,
                raft.Term == highestTerm,
                raft.Log.LastTerm == highestTerm,
                raft.Log.LastTerm > cluster.Checks.LastCommittedTerm,
                raft.LastIndex < cluster.Checks.LastCommitted,
                raft.LastIndex > cluster.Checks.LastCommitted);
            if (!outlines[..position].Contains(outlines[position]))
                state += SplitMix64.Mix(outlines[position]);
        }

        return state;
    }

    public static ulong OfServer(CoreServer server, CoreCluster cluster)
    {
        var raft = server.Raft;
        var committed = cluster.Checks.LastCommitted;
        return With(
            (ulong)raft.Role,
            raft.Leader == NodeId.None,
            raft.Log.LastTerm == raft.Term,
            raft.LastIndex < committed,
            raft.LastIndex > committed,
            raft.CommitIndex < committed,
            raft.DurableIndex < raft.LastIndex,
            raft.Log.BaseIndex > LogIndex.Zero,
            raft.ConfigurationIndex > raft.CommitIndex,
            raft.Configuration.IsJoint,
            raft.Successor != NodeId.None,
            server.HoldsLease,
            server.IsUp && server.StoppedUntil > cluster.Now,
            server.HasSnapshotWork);
    }

    public static ulong OfMessage(in Message message, CoreServer receiver, bool isLate)
    {
        var raft = receiver.Raft;
        var index = message.Kind switch
        {
            MessageKind.AppendEntries => message.AppendEntries.PrevIndex,
            MessageKind.AppendReply => message.AppendReply.Index,
            MessageKind.InstallSnapshot => message.InstallSnapshot.Snapshot.Index,
            _ => raft.LastIndex,
        };
        // A chunk is early if one before it is lost or late, and is behind if it is repeated.
        var isChunk = message.Kind == MessageKind.InstallSnapshot;
        var chunksAhead = isChunk ? message.InstallSnapshot.Offset - receiver.ExpectedOffset : 0;
        return With(
            ((ulong)message.Kind * 8) + (ulong)raft.Role,
            isLate,
            chunksAhead > 0,
            chunksAhead < 0,
            receiver.IsUp,
            message.Term < raft.Term,
            message.Term > raft.Term,
            index < raft.LastIndex,
            index > raft.LastIndex,
            index > raft.CommitIndex);
    }

    private static ulong With(ulong state, params ReadOnlySpan<bool> facts)
    {
        foreach (var fact in facts)
            state = (state * 2) + (fact ? 1UL : 0UL);
        return state;
    }
}
