namespace RaftKv.Sim.World;

/// <summary>Finds the messages that were sent before a failure, and had not reached their process by then.</summary>
internal static class MessagesInFlight
{
    /// <returns>The lines that their deliveries would have, with the times of their sending, oldest first.</returns>
    public static IReadOnlyList<TraceLine> AtFailure(SimWorld world)
    {
        if (!world.Trace.IsRecording || world.Failure is not { } failure)
            return [];

        // Some failures are found only when the run has ended.
        var deliveredLater = world.Trace.CutLines.Where(line => line.Kind == TraceKind.Deliver);
        var packets = world.Network.Undelivered.Select(packet => LineOf(packet, world.Network));
        var datagrams = world.Scheduler.PendingDatagrams.Select(pending => pending.Datagram.Line);
        return
        [
            .. deliveredLater.Concat(packets).Concat(datagrams)
                .Where(line => line.SentTicks <= failure.AtTicks)
                .Select(line => line with { TimeTicks = line.SentTicks })
                .OrderBy(line => line.TimeTicks),
        ];
    }

    private static TraceLine LineOf(Packet packet, NetworkFabric network)
    {
        var (from, to) = packet.Target.Route;
        var text = $"from {from}, {packet} {network.Describe(packet.Bytes)}";
        return new(packet.SentTicks, to, TraceKind.Deliver, text) { SentTicks = packet.SentTicks, Peer = from };
    }
}
