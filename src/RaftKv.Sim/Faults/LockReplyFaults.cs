using RaftKv.KeyValue;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Loses the replies that tell a crowd of waiters their places in the line of a lock, and refuses the clients for a
/// moment. Each waiter then retries after a pause of its own, so a later one may learn its place first.
/// </summary>
internal sealed class LockReplyFaults(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    : FaultInjector(world, Lanes.Cluster.LockReplies)
{
    /// <summary>The waiters get the time to retry, because each retry is applied again.</summary>
    private TimeSpan _nextStrike;

    public override void Start()
    {
        // An operator's own calls must succeed in time.
        if (configuration is not { Operations: { HasCrowdedClerks: true, IsFaultFree: false }, Operator: null })
            return;
        var group = cluster.Current.Groups[0];
        group.CommandApplied += (index, command, _) =>
        {
            if (index > group.Applied && !IsStopped && World.Now >= _nextStrike && EntersLine(command.Request))
                Begin(Strike);
        };
    }

    private static bool EntersLine(KvRequest request) =>
        request is { Operation: KvOperation.Put, Lease: not 0 } && request.Key.Span.StartsWith("lock/"u8);

    private void Strike()
    {
        var length = Choose.Between("length", default, configuration.ElectionTimeout);
        _nextStrike = World.Now + (configuration.ElectionTimeout * 3);
        World.Scheduler.Record(
            null, TraceKind.Fault, 0, length.Ticks,
            $"the clients lose their connections, and are refused for {Seconds.Duration(length)}");
        foreach (var client in World.Nodes.Except(cluster.Hosts))
        {
            foreach (var server in cluster.Hosts)
            {
                var link = World.Network.Link(client.Index, server.Index);
                link.Refuses = true;
                World.Network.BreakBeforeAnswers(server.Index, client.Index);
                EvenLater(length, () => link.Refuses = false);
            }
        }
    }
}
