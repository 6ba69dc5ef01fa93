using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Server;

namespace RaftKv.Sim.Checks;

/// <summary>Checks that no learner gets its vote while it restores a snapshot.</summary>
internal static class WorkingVoters
{
    public const string Property = "a member gets its vote only when it can work";

    /// <summary>Call this in the turn in which a leader has appended a configuration.</summary>
    /// <param name="leader">The leader.</param>
    /// <param name="members">The configuration.</param>
    /// <param name="serverOf">Returns the last server that a member has had.</param>
    public static void Appended(KvServer leader, Configuration members, Func<NodeId, KvServer?> serverOf)
    {
        if (leader.Replica.Raft.Role != Role.Leader)
            return;
        foreach (var member in members.Members.Where(each => each.Role == MemberRole.IncomingVoter))
        {
            if (serverOf(member.Id) is { Replica: { IsStopped: false, State.IsRestoring: true } } learner
                && !learner.Node.Loop.IsStopped)
            {
                throw new InvariantViolationException(
                    Property, $"{leader.Replica.Raft.Id} promotes {member.Id}, which still restores its snapshot");
            }
        }
    }
}
