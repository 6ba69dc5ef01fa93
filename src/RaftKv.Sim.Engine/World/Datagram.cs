namespace RaftKv.Sim.World;

/// <summary>A message without a connection, on its way to whichever process runs on a host when it arrives.</summary>
internal sealed class Datagram(
    Scheduler scheduler, Link link, SimNode sender, SimNode receiver, object message, bool isHeartbeat) : SimEvent
{
    private const long AtHost = 0;
    private const long AtProcess = 1;
    private const string Twice = "arrives twice, and the copy takes";
    private const string Late = "is late, and takes";

    private readonly long _sentTicks = scheduler.NowTicks;
    private readonly Func<object>? _copy = sender.Fabric.Serialized?.Write(message);

    private readonly SentMessages.Sent? _watched =
        sender.Fabric.Serialized is null ? sender.Fabric.Sent?.Watch(sender, receiver, message) : null;

    /// <summary>The line that its delivery would have in the trace.</summary>
    public TraceLine Line =>
        new(scheduler.NowTicks, receiver.Name, TraceKind.Deliver, $"from {sender}, {Text}")
        {
            SentTicks = _sentTicks,
            Peer = sender.Name,
        };

    private string Text => MessageText.Of(Content);

    private object Content => _copy?.Invoke() ?? message;

    private bool IsAdversarial => sender.Fabric.Options.Mode == DeliveryMode.Adversarial;

    /// <summary>Draws the faults of the link, and schedules the arrivals.</summary>
    public void Send()
    {
        if (!link.IsUp)
            Lose();
        // A message of a host to itself passes no network.
        else if (link.Conditions.Messages is { } faults && sender != receiver && !IsAdversarial)
            Send(link.Fates.Draw(link, faults));
        else
            SendByDeliveryMode();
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
        link.Fates.InFlight--;
        if (passage == Passage.Free && IsDelayedByAmbush())
            return;
        if (passage == Passage.Free && receiver.Loop is { } loop)
            scheduler.Enqueue(new Work(loop, this, null, AtProcess));
        else
            Lose();
    }

    public override void Discard(long argument) => Lose();

    public override string ToString() => $"{sender} -> {receiver}  {Text}";

    private void Send(MessageFate fate)
    {
        Tell(fate.Repeat, Twice, fate.DelayOfCopy);
        Tell(fate.Loss, "is lost");
        Tell(fate.Late, Late, fate.Delay);
        if (fate.Repeat is not null)
            ArriveAfter(fate.DelayOfCopy);
        if (fate.Loss is null)
            ArriveAfter(fate.Delay);
        else
            Lose();
    }

    private void SendByDeliveryMode()
    {
        // Both delays are always drawn, so that a plan without one fault keeps the choices for other messages.
        var latency = link.DrawLatency();
        var lateness = link.DrawLateness(link.Choose);
        var conditions = link.Conditions;
        var isRepeated = HasTrouble("duplicate", conditions.Duplicate, Twice, latency + lateness);
        var isLost = HasTrouble("drop", conditions.Drop, "is lost");
        var isLate = HasTrouble("reorder", conditions.Reorder, Late, latency + lateness);
        if (isRepeated)
            ArriveAfter(latency + lateness);
        if (isLost)
            Lose();
        else
            ArriveAfter(isLate ? latency + lateness : latency);
    }

    private bool HasTrouble(string trouble, Ratio probability, string effect, TimeSpan? delay = null)
    {
        var fault = IsAdversarial ? link.DrawTrouble(trouble, probability) : null;
        Tell(fault, effect, delay);
        return fault is not null;
    }

    private void Tell(Incident? fault, string effect, TimeSpan? delay = null)
    {
        if (fault is not { } incident || !scheduler.Trace.IsRecording)
            return;
        var words = delay is { } time ? $"{effect} {Seconds.Duration(time)}" : effect;
        link.Tell(incident, sender.Name, receiver.Name, $"{words} ({Text})");
    }

    private bool IsDelayedByAmbush()
    {
        foreach (var ambush in sender.Fabric.Ambushes)
        {
            var delay = ambush(new(receiver.Index, Mailbox.BodyOf(message).GetType(), Mailbox.IsReply(message)));
            if (delay == TimeSpan.Zero)
                continue;
            ArriveAfter(delay);
            return true;
        }

        return false;
    }

    private void ArriveAfter(TimeSpan delay)
    {
        link.Fates.InFlight++;
        scheduler.After(delay, null, this, AtHost);
    }

    private void Deliver()
    {
        sender.Fabric.CountDelivery(bytes: 0);
        var size = isHeartbeat ? TraceLine.HeartbeatSize : 0;
        scheduler.Record(
            receiver.Loop, TraceKind.Deliver, link.To, size, $"from {sender}, {Text}", _sentTicks, sender.Name);
        if (_watched is null || sender.Fabric.Sent!.Check(_watched))
            receiver.Receive(sender, Content);
    }

    private void Lose() => scheduler.Record(
        sender.Loop, TraceKind.Lose, link.To, 0, $"to {receiver}, {Text}", _sentTicks, receiver.Name);
}
