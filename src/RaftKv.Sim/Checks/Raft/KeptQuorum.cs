using RaftKv.Consensus;
using RaftKv.Diagnostics;

namespace RaftKv.Sim.Checks;

/// <summary>Checks that a leader changes its voters only if those that answer it are a quorum afterwards.</summary>
internal sealed class KeptQuorum
{
    public const string Property = "an unforced change keeps the quorum";

    private readonly HashSet<NodeId> _forced = [];

    /// <summary>Excuses the changes of one member, because a client has forced one.</summary>
    public void NoteForced(NodeId member) => _forced.Add(member);

    /// <summary>Call this in the turn in which a leader has appended a configuration.</summary>
    public void Appended(Raft leader, Configuration members)
    {
        var electorate = new Electorate(members);
        if (leader.Role != Role.Leader || electorate.Old is not { } old)
            return;
        var changed = old.Except(electorate.New).Concat(electorate.New.Except(old));
        if (_forced.IsSupersetOf(changed) || electorate.IsQuorum(Answers))
            return;
        var voters = string.Join(", ", electorate.New);
        var silent = string.Join(", ", members.Voters.Where(voter => !Answers(voter)));
        throw new InvariantViolationException(
            Property, $"{leader.Id} begins a change to the voters {voters}, but cannot count on {silent}");

        bool Answers(NodeId voter) => voter == leader.Id || leader.Followers.Any(follower => follower.Id == voter
            && follower is { Round: > 0, IsBlank: false }
            && leader.Now - follower.AnsweredAt <= leader.Options.ElectionTimeout.Ticks);
    }
}
