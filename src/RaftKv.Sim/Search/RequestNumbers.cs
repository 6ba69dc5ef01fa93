using RaftKv.Consensus;

namespace RaftKv.Sim.Search;

/// <summary>
/// Requires that a server never gives a request the number of one from an earlier start. A late answer to that one
/// would count for the new request, although the server may have another log now.
/// </summary>
internal sealed class RequestNumbers
{
    private readonly HashSet<(MessageKind Kind, long Number)> _earlier = [];
    private readonly HashSet<(MessageKind Kind, long Number)> _present = [];

    public void Crashed()
    {
        _earlier.UnionWith(_present);
        _present.Clear();
    }

    public void Sending(Raft raft, in Message message)
    {
        // A leader's requests need no such number, because no server leads a term twice.
        var isAsked = message.Kind is MessageKind.PreVote or MessageKind.RequestVote or MessageKind.ReadIndex;
        if (!isAsked || message.Number == Raft.TrialNumber)
            return;
        if (_earlier.Contains((message.Kind, message.Number)))
            throw Duties.Neglected(raft, $"use new numbers after a start. It sends {message}");
        _present.Add((message.Kind, message.Number));
    }
}
