namespace RaftKv.Consensus;

// A server that has lost its disk can keep no promise. To the others it looks like one that has crashed.
public sealed partial class Raft
{
    /// <summary>Whether this server takes no part in its cluster any more.</summary>
    internal bool IsWithdrawn { get; private set; }

    /// <summary>
    /// Makes this server a follower without a leader, between two batches. It stays one, because the driver then steps
    /// only the requests of callers: no message, no timer and no result of the disk.
    /// </summary>
    internal void Withdraw()
    {
        IsWithdrawn = true;
        BecomeFollower();
        _electionTimer.Stop();
    }
}
