using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>
/// Holds commands while a full snapshot is saved and the log is at its limit. If they were refused, their clients would
/// back off, and the client that was served last would win again and again.
/// </summary>
/// <param name="replica">The replica.</param>
/// <param name="mostBytes">Beyond this, no further command waits.</param>
internal sealed class PacedProposals(IReplicaLoop replica, long mostBytes)
{
    /// <summary>The approximate memory of a waiting call without its command.</summary>
    private const int OverheadBytes = 256;

    private readonly Queue<Input> _waiting = [];
    private long _bytes;

    public bool IsEmpty => _waiting.Count == 0;

    public bool IsFull => _bytes >= mostBytes;

    public void Add(in Input proposal)
    {
        _waiting.Enqueue(proposal);
        _bytes += proposal.Command.Length + OverheadBytes;
    }

    /// <summary>Gives all to the core, in order. Their memory is in use already, and later ones wait longer.</summary>
    public void Release()
    {
        while (_waiting.TryDequeue(out var proposal))
            replica.Enqueue(proposal);
        _bytes = 0;
    }
}
