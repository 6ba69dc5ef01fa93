using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>Repeats a warning while a leader's links stay full. A burst of a few seconds gets none.</summary>
/// <remarks>The leader does not hand over by itself, because the links of the others may be just as narrow.</remarks>
internal sealed class BacklogWarnings(Raft raft, ReplicaNotices notices)
{
    private const long QuietTicks = 5 * TimeSpan.TicksPerSecond;
    private const long TicksBetweenWarnings = 30 * TimeSpan.TicksPerSecond;

    private Term _term;
    private long _since;
    private long _nextWarningAt;
    private long _dropped;

    public void CountDropped() => _dropped++;

    /// <summary>Looks at the backlog after a turn as the leader.</summary>
    public void Update(bool hasFullLinks, int waitingWrites)
    {
        if (!hasFullLinks || raft.Term != _term)
        {
            _term = raft.Term;
            _since = raft.Now;
            _dropped = 0;
        }

        if (raft.Now - _since < QuietTicks || raft.Now < _nextWarningAt)
            return;
        _nextWarningAt = raft.Now + TicksBetweenWarnings;
        notices.LinksAreFull(TimeSpan.FromTicks(raft.Now - _since), waitingWrites, _dropped);
    }
}
