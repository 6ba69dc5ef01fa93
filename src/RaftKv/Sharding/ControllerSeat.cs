using RaftKv.Client;
using RaftKv.Consensus;

namespace RaftKv.Sharding;

/// <summary>
/// Passes a node's place in the controller to its successor. After each step, one of the two is a member. So a command
/// that is repeated sees what is left to do.
/// </summary>
internal sealed class ControllerSeat(int old, ShardNode successor)
{
    private readonly NodeId _old = new(old);
    private readonly NodeId _new = new(successor.Id);

    /// <exception cref="KvRejectedException">The successor cannot take the place.</exception>
    public void RequirePossible(Configuration members)
    {
        if (members.IsVoter(_old) && members.IsVoter(_new)
            && members.Members.Count(member => member.VotesInNew) <= ShardReports.SafeCopies)
        {
            throw new KvRejectedException(
                $"Node {_new.Value} is in the controller already, so the controller would lose a voter, and stop "
                + $"at the next failure. Name a node with an id above {members.HighestId.Value}. To shrink the "
                + $"controller anyway, use `member remove {_old.Value}`.");
        }

        if (members.Find(_old) is null || members.Find(_new) is not null || _new > members.HighestId)
            return;
        throw new KvRejectedException(
            $"Node {_old.Value} is in the controller, which never uses an id twice. "
            + $"Give its successor an id above {members.HighestId.Value}.");
    }

    /// <summary>The next changes of the controller's members; none if the place has passed.</summary>
    public IReadOnlyList<MemberChange> NextChanges(Configuration members)
    {
        var add = new MemberChange(MemberChangeKind.AddLearner, _new, successor.Address);
        var promote = new MemberChange(MemberChangeKind.Promote, _new);
        var remove = new MemberChange(MemberChangeKind.Remove, _old);
        return (members.Find(_old), members.Find(_new)) switch
        {
            (null, { Role: MemberRole.Learner }) => [promote],
            (null, _) => [],
            (_, { Role: MemberRole.Learner }) => [promote, remove],
            (_, not null) => [remove],
            ({ } former, null) when former.Address != successor.Address => [add],
            // Only a learner frees its address within one change.
            ({ Role: MemberRole.Learner }, null) => [remove, add],
            _ => [new MemberChange(MemberChangeKind.Demote, _old)],
        };
    }
}
