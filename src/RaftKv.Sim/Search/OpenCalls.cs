using RaftKv.Consensus;

namespace RaftKv.Sim.Search;

/// <summary>Requires that one incarnation of a core ends each read and each transfer once, and on time.</summary>
internal sealed class OpenCalls
{
    private int _reads;
    private int _transfers;
    private LogIndex? _matchOfSuccessor;

    // A transfer may time out from the first of these times, and must from the second.
    private long _earliestEnd;
    private long _latestEnd;

    public void Stepped(Raft raft, in Standing before, in Input input, bool hasBeaten)
    {
        if (input.Kind == InputKind.Read)
            _reads++;
        if (input.Kind == InputKind.Transfer)
            _transfers++;
        var match = raft.Successor == NodeId.None ? null : MatchOfSuccessor(raft);
        var sendsToSuccessor = input.Kind == InputKind.LinkBusy && input.Target == raft.Successor;
        if (before.Successor == NodeId.None || match > _matchOfSuccessor || sendsToSuccessor)
            _latestEnd = Math.Max(_latestEnd, raft.Now + (raft.Timeout() * raft.DiskStretch));
        _matchOfSuccessor = match;
        if (before.Successor == NodeId.None)
        {
            _earliestEnd = raft.Now + raft.Timeout();
            return;
        }

        var hasEnded = raft.Successor == NodeId.None;
        if (raft.Role == Role.Leader && hasBeaten && (hasEnded ? raft.Now < _earliestEnd : raft.Now >= _latestEnd))
            throw Duties.Neglected(raft, "give its successor one election timeout, and more only for progress");
    }

    public void TurnEnded(Raft raft, Effects effects)
    {
        _reads -= effects.Reads.Count;
        _transfers -= effects.Transfers.Count;
        if (_reads < 0 || (_reads > 0 && raft.Leader == NodeId.None))
            throw Duties.Neglected(raft, "end each read once, at the latest when its leader is gone");
        var mostTransfers = raft.Role == Role.Leader && raft.Successor != NodeId.None ? 1 : 0;
        if (_transfers < 0 || _transfers > mostTransfers)
            throw Duties.Neglected(raft, "tell the caller of each transfer its end once");
    }

    private static LogIndex? MatchOfSuccessor(Raft raft) =>
        raft.Followers.FirstOrDefault(follower => follower.Id == raft.Successor)?.Match;
}
