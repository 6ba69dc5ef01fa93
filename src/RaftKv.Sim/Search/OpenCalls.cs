using RaftKv.Consensus;

namespace RaftKv.Sim.Search;

/// <summary>Requires that one incarnation of a core ends each read and each transfer once, and on time.</summary>
internal sealed class OpenCalls
{
    private const long Timeout = CoreSettings.ElectionTimeoutTicks;

    private int _reads;
    private int _transfers;
    private long _transferBegan;

    public void Stepped(Raft raft, in Standing before, in Input input, bool hasBeaten)
    {
        if (input.Kind == InputKind.Read)
            _reads++;
        if (input.Kind == InputKind.Transfer)
            _transfers++;
        if (before.Successor == NodeId.None)
        {
            _transferBegan = raft.Now;
            return;
        }

        var isOverdue = raft.Now - _transferBegan >= Timeout;
        var hasEnded = raft.Successor == NodeId.None;
        if (raft.Role == Role.Leader && hasBeaten && hasEnded != isOverdue)
            throw Duties.Neglected(raft, "give its successor one election time-out");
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
}
