using System.Diagnostics.Metrics;
using RaftKv.Consensus;
using RaftKv.Hosting.Nodes;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Startup;

namespace RaftKv.Extensions;

/// <summary>The groups of a user's state machine in a host.</summary>
internal sealed class MachineRole<TResult>(
    ServerSetup setup, IServiceProvider services, string section, HostedGroups<TResult> groups,
    GroupMachines<TResult> machines)
    : ServerRole(setup, services)
{
    private readonly CancellationTokenSource _released = new();
    private MachineNode<TResult>? _node;
    private Meter? _meter;

    public override string Name => $"the state machine {section}";

    public override bool RunsUserCode => true;

    /// <summary>A recovery releases its own machines. It must never save one that is disposed.</summary>
    public override bool NeedsRelease => Options.Start != ServerStart.RecoverWithDataLoss;

    /// <summary>
    /// A proposal reaches the leader only through its program. Its web server takes no new ones from now on, but may
    /// wait long for the running ones.
    /// </summary>
    public override Func<Task>? Leave => _node is null ? null : _node.HandOverAsync;

    public override Task RecoverAsync(ServerRecovery recovery, NodePlatform platform) =>
        recovery.RecoverGroupsAsync(machines, Options.DataDirectory);

    public override StoreNodeOptions Complete(StoreNodeOptions node, NodePlatform platform) =>
        node with { MachineGroups = groups.Count };

    public override async Task<IMemberNode> StartAsync(HostedNode host, StoreNodeOptions node, NodePlatform platform)
    {
        if (Options.Members.Count == 1)
            groups.StartsAlone();
        _node = await host.StartAsync(() => MachineNode<TResult>.StartAsync(node, machines, platform, _released.Token));
        Measure(_node.Node, [.. _node.Replicas]);
        groups.Attach(host.Machine, _node.Replicas);
        return _node;
    }

    public override Task ReleaseAsync(NodePlatform platform)
    {
        // The node may still be starting. After a fault in one group, the others still run.
        _released.Cancel();
        _node?.Node.Dispose();
        return machines.ReleaseAsync();
    }

    public override void EndWaits() => groups.End();

    public override void DisposeClients() => groups.End();

    public override void Dispose()
    {
        _meter?.Dispose();
        _released.Dispose();
    }

    private void Measure(RaftNode node, Replica<TResult>[] replicas)
    {
        // One program may host several state machines, and exporters ignore the scope.
        _meter = new Meter(new MeterOptions(KvServerMeter.Name) { Scope = Meters, Tags = [new("machine", section)] });
        var metrics = new NodeMeter<TResult>(_meter, node, replicas[0], replicas);
        metrics.Gauge(
            "raftkv_groups_led", "Groups that this node leads.",
            () => replicas.Count(replica => replica.Raft.Role == Role.Leader));
        metrics.Gauge(
            "raftkv_groups_without_leader", "Groups in which this node knows no leader.",
            () => replicas.Count(replica => !replica.Raft.ReportsLeader));
        metrics.Gauge(
            "raftkv_unapplied_entries", "Committed entries that wait for the state machines of this node.",
            () => replicas.Sum(replica => Math.Max(0, replica.Raft.CommitIndex - replica.Applied)));
    }
}
