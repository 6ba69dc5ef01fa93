using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Server;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Checks;

/// <summary>
/// Fails if the leadership goes back and forth. A server that must hand over again and again gains nothing by it, and
/// each attempt stops the writes. Transfers that a fault or a client has asked for do not count.
/// </summary>
internal sealed class HandOverPace(Raft raft, Scheduler scheduler)
{
    public const string Property = "the leadership does not go back and forth";

    private const int TimeoutsOfWindow = 24;

    /// <summary>The most hand-overs to one voter in that time. A new fault may begin a new series within it.</summary>
    private const int MostHandOvers = 8;

    private readonly Queue<(long Ticks, NodeId Successor)> _recent = new();

    public void HandingOver(HandOverCause cause, NodeId successor)
    {
        var since = scheduler.NowTicks - (TimeoutsOfWindow * raft.Options.ElectionTimeout.Ticks);
        while (_recent.TryPeek(out var oldest) && oldest.Ticks < since)
            _recent.Dequeue();
        _recent.Enqueue((scheduler.NowTicks, successor));
        var count = _recent.Count(each => each.Successor == successor);
        if (count > MostHandOvers)
            throw new InvariantViolationException(
                Property,
                $"{raft.Id} hands over to {successor} {count} times in {TimeoutsOfWindow} election timeouts ({cause})");
    }
}
