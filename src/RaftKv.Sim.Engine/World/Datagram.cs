namespace RaftKv.Sim.World;

/// <summary>A message without a connection, on its way to whichever process runs on a host when it arrives.</summary>
internal sealed class Datagram(
    Scheduler scheduler, Link link, SimNode sender, SimNode receiver, object message, bool isHeartbeat) : SimEvent
{
    private const long AtHost = 0;
    private const long AtProcess = 1;

    /// <summary>Multiples of the usual delay of a late message. The longest outlasts most time-outs.</summary>
    private static readonly int[] _lateFactors = [1, 8, 64];

    private readonly long _sentTicks = scheduler.NowTicks;

    /// <summary>The line that its delivery would have in the trace.</summary>
    public TraceLine Line =>
        new(scheduler.NowTicks, receiver.Name, TraceKind.Deliver, $"from {sender}, {message}")
        {
            SentTicks = _sentTicks,
        };

    /// <summary>Draws the faults of the link, and schedules the arrivals.</summary>
    public void Send()
    {
        if (!link.IsUp)
        {
            Lose();
            return;
        }

        // Both delays are always drawn, so that a plan without one fault keeps the choices for other messages.
        var latency = link.DrawLatency();
        var lateness = DrawLateness();
        var conditions = link.Conditions;
        var isRepeated = HasTrouble("duplicate", conditions.Duplicate, "arrives twice");
        var isLost = HasTrouble("drop", conditions.Drop, "is lost");
        var isLate = HasTrouble("reorder", conditions.Reorder, "is late");
        if (isRepeated)
            scheduler.After(latency + lateness, null, this, AtHost);
        if (isLost)
            Lose();
        else
            scheduler.After(isLate ? latency + lateness : latency, null, this, AtHost);
    }

    public override void Fire(long argument)
    {
        if (argument == AtProcess)
        {
            Deliver();
            return;
        }

        var passage = link.Admit(null, this, AtHost);
        if (passage == Passage.Held)
            return;
        if (passage == Passage.Free && receiver.Loop is { } loop)
            scheduler.Enqueue(new Work(loop, this, null, AtProcess));
        else
            Lose();
    }

    public override void Discard(long argument) => Lose();

    public override string ToString() => $"{sender} -> {receiver}  {message}";

    private TimeSpan DrawLateness()
    {
        var factor = _lateFactors[link.Choose.Choose("how late", _lateFactors.Length)];
        return link.Choose.Exponential("reorder delay", link.Conditions.ReorderDelayMean) * factor;
    }

    private bool HasTrouble(string trouble, Ratio probability, string effect)
    {
        var text = scheduler.Trace.IsRecording ? $"{effect} ({message})" : effect;
        return sender.Fabric.Options.Mode == DeliveryMode.Adversarial
            && link.HasTrouble(trouble, probability, sender.Name, receiver.Name, text);
    }

    private void Deliver()
    {
        sender.Fabric.CountDelivery(bytes: 0);
        var size = isHeartbeat ? TraceLine.HeartbeatSize : 0;
        scheduler.Record(receiver.Loop, TraceKind.Deliver, link.To, size, $"from {sender}, {message}", _sentTicks);
        receiver.MessageHandler?.Invoke(sender, message);
    }

    private void Lose() => scheduler.Record(sender.Loop, TraceKind.Lose, link.To, 0, $"to {receiver}, {message}");
}
