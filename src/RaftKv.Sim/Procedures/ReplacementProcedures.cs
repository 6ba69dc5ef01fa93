using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Sharding;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;

namespace RaftKv.Sim.Procedures;

/// <summary>A node of a grown store loses its directory or its machine, and <c>shards replace</c> follows.</summary>
internal sealed class ReplacementProcedures(Site site, ShardProcedures shards)
{
    private const int ProbesOfWipedNode = 12;

    private KnownCluster Cluster => site.Cluster;

    public bool Replace()
    {
        var isWiped = site.Choose.Choose("wiped", 3) == 0;
        // A node that has forgotten its votes may run only in a calm cluster.
        if (isWiped)
            site.Stabilize();
        else
            site.Settle();
        var lost = DrawNode(isWiped);
        var machine = site.Choose.Choose("same address", 3) == 0 ? lost : site.Spare()!;
        site.Say($"loses node {lost.Id} at {lost.Address}");
        lost.Stop();
        if (!site.HasFaults)
            new StatusProcedures(site).RequireTruth();
        if (isWiped)
            StartWithoutData(lost);
        Cluster.Nodes.Remove(lost);
        PassOn(lost.Id, machine);
        RestartOrphansOf(lost);
        // In an uneven store, the node that returns may not be able to leave again.
        if (machine != lost && !isWiped && !site.Configuration.Operator!.IsUneven && site.Often("returns"))
            LetReturn(lost);
        return true;
    }

    /// <summary>Prefers to wipe a node outside the controller, and to lose the contact of such a node.</summary>
    private Machine DrawNode(bool isWiped)
    {
        var outside = Cluster.Nodes.Where(node => !KnownCluster.IsVoter(node));
        Machine[] hard = [.. Cluster.Nodes.Intersect(isWiped ? outside : outside.SelectMany(Cluster.NamedBy))];
        return site.Pick<Machine>(hard.Length > 0 && site.Choose.Choose("any node", 4) > 0 ? hard : Cluster.Nodes);
    }

    /// <summary>At its second start, the node has empty replicas, which hear their leaders before the map.</summary>
    private void StartWithoutData(Machine node)
    {
        site.Say($"starts {node.Address} twice with --join, although its directory is empty");
        node.Directory = site.NewDirectory();
        Cluster.Forget(node);
        site.Serve(node, joins: true);
        RequireUnready(node);
        var link = site.World.Network.Link(node.Host.Index, Cluster.NamedBy(node)[0].Host.Index);
        link.Refuses = true;
        site.Serve(node, joins: true);
        site.World.Sleep(site.ElectionTimeout * 2);
        link.Refuses = false;
        RequireUnready(node);
        node.Stop();
    }

    /// <summary>Otherwise a rollout would stop the next node, and shards would lose their majority.</summary>
    private void RequireUnready(Machine node)
    {
        for (var probe = 0; probe < ProbesOfWipedNode; probe++)
        {
            var isReady = site.Health.Ready(node).IsHealthy;
            var missing = Cluster.Stores.FirstOrDefault(shard => CountsOnNode(shard) && !HasData(shard));
            Promise.Health.Require(!isReady || missing == 0, $"{node.Address} is ready without shard {missing}");
            site.World.Sleep(site.ElectionTimeout / 4);
        }

        bool CountsOnNode(int shard) =>
            Cluster.Groups[shard].Members!.Voters.Any(voter => ReplicaId.NodeOf(voter).Value == node.Id);

        bool HasData(int shard) => Cluster.ReplicasOf(shard).Any(each => each.Machine == node && !each.Raft.IsBlank);
    }

    private void PassOn(int old, Machine machine)
    {
        var before = shards.Run("status", administrator => administrator.ReadAsync());
        var voters = ControllerVoters();
        machine.Stop();
        machine.Id = site.NewId();
        machine.Directory = site.NewDirectory();
        site.Say($"replaces node {old} by node {machine.Id} at {machine.Address}");
        shards.Start(machine);
        var successor = new ShardNode(machine.Id, machine.Address);
        if (site.Often("interrupts"))
            Interrupt(administrator => administrator.ReplaceAsync(old, successor));
        var after = shards.Run("replace", administrator => administrator.ReplaceAsync(old, successor));
        Cluster.Nodes.Add(machine);
        Promise.Placement.Require(
            after.Nodes.All(node => node.Id != old)
            && before.Shards.Zip(after.Shards).All(shard => Replaced(shard.First).SequenceEqual(shard.Second)),
            $"node {successor.Id} does not have the shards of node {old}");
        Promise.Placement.Require(
            Replaced(voters).SequenceEqual(ControllerVoters()),
            $"after the replacement of node {old}, the controller has the members {Cluster.Groups[0].Members}");

        IEnumerable<int> Replaced(IEnumerable<int> ids) => ids.Select(id => id == old ? successor.Id : id).Order();
    }

    private int[] ControllerVoters() => [.. Cluster.Groups[0].Members!.Voters.Select(voter => voter.Value)];

    /// <summary>Begins a command, and kills it after the time of some of its steps.</summary>
    private void Interrupt(Func<ShardAdministrator, Task> command)
    {
        var faults = site.Configuration.Faults;
        site.Desk.Begin(platform => command(new ShardAdministrator(site.NewClerk(platform, site.Endpoints))));
        var longest = (faults.Latency + faults.FlushLatency) * 150;
        site.World.Sleep(site.Choose.Between("interruption", TimeSpan.Zero, longest));
        site.Desk.Stop();
    }

    /// <summary>Restarts the nodes whose options name only the lost one.</summary>
    private void RestartOrphansOf(Machine lost)
    {
        foreach (var node in Cluster.Nodes.Where(node => Cluster.NamedBy(node).SequenceEqual([lost])))
        {
            site.Say($"restarts {node.Address}, which has joined through {lost.Address}");
            site.Serve(node, joins: true);
            site.Health.AwaitReady(node);
        }
    }

    /// <summary>The repaired machine has missed its removal. It joins with its old data, and leaves again.</summary>
    private void LetReturn(Machine machine)
    {
        shards.Join(machine, returns: true);
        site.Health.AwaitReady(machine);
        shards.Leave(machine);
    }
}
