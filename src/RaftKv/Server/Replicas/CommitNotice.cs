using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>
/// Says when a leader tells its followers of a commit, because no further write has carried the news. Otherwise their
/// watches and stale reads would get the last change with the next heartbeat.
/// </summary>
internal sealed class CommitNotice(Raft raft)
{
    /// <summary>
    /// The delay of a notice. Under load, the next write comes within it, and the notice costs no message.
    /// </summary>
    private const long DelayTicks = TimeSpan.TicksPerMillisecond;

    private LogIndex _commit;
    private bool _wasUnannounced;

    /// <summary>When the notice is due, in ticks; <see cref="long.MaxValue"/>: never.</summary>
    public long Deadline { get; private set; } = long.MaxValue;

    /// <summary>
    /// Sets the deadline at the end of a turn. Each commit gets one notice, and another one for a follower that catches
    /// up after all others know it.
    /// </summary>
    public void TurnEnded(long now, IReplicaOwner owner)
    {
        var commit = owner.LastVisible(raft.CommitIndex);
        var isUnannounced = raft.IsUnannounced(commit);
        if (!isUnannounced)
            Deadline = long.MaxValue;
        else if (commit > _commit || !_wasUnannounced)
            Deadline = now + DelayTicks;
        else if (Deadline <= now)
            Deadline = long.MaxValue;
        _commit = commit;
        _wasUnannounced = isUnannounced;
    }
}
