using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients.Etcd;

/// <summary>
/// One direction of a call, on a link of the simulated network. As with TCP, messages arrive once and in order, or the
/// connection breaks. A message that a partition loses is sent again.
/// </summary>
/// <param name="world">The world.</param>
/// <param name="link">The link.</param>
/// <param name="breaks">Called when the connection breaks.</param>
internal sealed class Pipe(SimWorld world, Link link, Action breaks) : SimEvent
{
    private static readonly TimeSpan _retransmission = TimeSpan.FromMilliseconds(200);

    private readonly Queue<(long DueTicks, Action Arrive)> _messages = [];
    private (long SentTicks, long DueTicks) _segment = (-1, 0);

    /// <summary>Whether the messages of one instant arrive together, before their receiver gets a turn.</summary>
    public bool Coalesces { get; init; }

    /// <summary>Sends a message. The action runs when it arrives, on no node's loop.</summary>
    public void Send(Action arrive)
    {
        var now = world.Scheduler.NowTicks;
        if (!Coalesces || _segment.SentTicks != now)
            _segment = (now, now + link.DrawLatency().Ticks);
        var dueTicks = _segment.DueTicks;
        _messages.Enqueue((dueTicks, link.DrawTrouble("break", link.Conditions.Break) is null ? arrive : breaks));
        if (_messages.Count == 1)
            world.Scheduler.At(dueTicks, null, this);
    }

    public override void Fire(long argument)
    {
        var passage = link.Admit(null, this, argument);
        if (passage == Passage.Lost)
            world.Scheduler.After(_retransmission, null, this);
        if (passage != Passage.Free)
            return;
        var (dueTicks, arrive) = _messages.Dequeue();
        while (Coalesces && _messages.TryPeek(out var joined) && joined.DueTicks == dueTicks)
            arrive += _messages.Dequeue().Arrive;
        if (_messages.TryPeek(out var next))
            world.Scheduler.At(Math.Max(next.DueTicks, world.Scheduler.NowTicks), null, this);
        arrive();
    }
}
