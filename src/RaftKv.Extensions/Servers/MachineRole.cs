using System.Diagnostics.Metrics;
using RaftKv.Consensus;
using RaftKv.Hosting.Nodes;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Startup;

namespace RaftKv.Extensions;

/// <summary>The groups of a user's state machine in a host.</summary>
internal sealed class MachineRole<TResult> : ServerRole
{
    private readonly CancellationTokenSource _released = new();
    private readonly string _section;
    private readonly GroupMachines<TResult> _machines;
    private volatile bool _startsAlone;
    private MachineNode<TResult>? _node;
    private Meter? _meter;

    public MachineRole(
        ServerSetup setup, IServiceProvider services, string section, int groups, GroupMachines<TResult> machines)
        : base(setup, services)
    {
        _section = section;
        _machines = machines;
        Groups = new HostedGroups<TResult>(groups, setup.Server.Replica.Raft, Need, () => _startsAlone);
    }

    public HostedGroups<TResult> Groups { get; }

    public override string Name => $"the state machine {_section}";

    /// <summary>A recovery releases its own machines. It must never save one that is disposed.</summary>
    public override bool NeedsRelease => Options.Start != ServerStart.RecoverWithDataLoss;

    /// <summary>
    /// A proposal reaches the leader only through its program. Its web server takes no new ones from now on, but may
    /// wait long for the running ones.
    /// </summary>
    public override Func<Task>? Leave => _node is null ? null : _node.HandOverAsync;

    public override string? Doubt =>
        _node?.Replicas.Select(replica => replica.Replay?.Fault).FirstOrDefault(fault => fault is not null);

    public override Task RecoverAsync(ServerRecovery recovery, NodePlatform platform) =>
        recovery.RecoverGroupsAsync(_machines, Options.DataDirectory);

    public override StoreNodeOptions Complete(StoreNodeOptions node, NodePlatform platform) =>
        node with { MachineGroups = Groups.Count };

    public override async Task<IMemberNode> StartAsync(HostedNode host, StoreNodeOptions node, NodePlatform platform)
    {
        _startsAlone = Options.Members.Count == 1;
        _node = await host.StartAsync(
            () => MachineNode<TResult>.StartAsync(node, _machines, platform, _released.Token));
        Measure(_node.Node, [.. _node.Replicas]);
        Groups.Attach(host.Machine, _node.Replicas);
        return _node;
    }

    public override Task ReleaseAsync(NodePlatform platform)
    {
        // The node may still be starting. After a fault in one group, the others still run.
        _released.Cancel();
        _node?.Node.Dispose();
        return _machines.ReleaseAsync();
    }

    public override void DisposeClients() => Groups.End();

    public override void Dispose()
    {
        _meter?.Dispose();
        _released.Dispose();
    }

    private void Measure(RaftNode node, Replica<TResult>[] replicas)
    {
        // One program may host several state machines, and exporters ignore the scope.
        _meter = new Meter(new MeterOptions(KvServerMeter.Name) { Scope = Meters, Tags = [new("machine", _section)] });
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
