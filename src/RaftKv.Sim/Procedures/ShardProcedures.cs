using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Sharding;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;

namespace RaftKv.Sim.Procedures;

/// <summary><c>client shards</c>: nodes join and leave, and shards move.</summary>
internal sealed class ShardProcedures(Site site)
{
    /// <summary>The machines with a node that has left, and that was no member of the controller.</summary>
    private readonly HashSet<(KnownCluster, Machine)> _left = [];

    private List<Machine> Nodes => site.Cluster.Nodes;

    private bool IsGrown => site.Configuration.Operator!.Grows;

    /// <summary>Whether the shards are all nearly empty or of one size, so that they are spread by number.</summary>
    private bool GoesByNumber => !site.Configuration.Operator!.IsUneven;

    /// <summary>A key in a shard.</summary>
    public static string KeyIn(int shard, int shards) => Enumerable.Range(0, 1000).Select(number => $"s{number}")
        .First(key => shards == 0 || ShardMap.ShardOf(key, shards) == shard);

    public bool Change()
    {
        var shards = site.Cluster.Shards;
        if (shards == 0)
            return false;
        var shard = 1 + site.Choose.Choose("shard", shards);
        switch (site.Choose.Choose("change", 6))
        {
            case 0 or 1 when site.Spare() is { } spare:
                Join(spare, site.Often("returns") && _left.Remove((site.Cluster, spare)));
                MoveSomewhere(shard);
                break;
            case 2 when Nodes.Count > 1:
                Leave(site.Pick(Nodes));
                break;
            case 3:
                site.Say("balances the shards");
                RequireBalance(Run("balance", administrator => administrator.BalanceAsync()));
                RequireRefusals(shard);
                break;
            default:
                if (Nodes.Count == 1)
                    Join(site.Spare()!, returns: false);
                MoveSomewhere(shard);
                break;
        }

        return true;
    }

    /// <param name="machine">The machine.</param>
    /// <param name="returns">Whether the node that has left comes back with its id and its directory.</param>
    public void Join(Machine machine, bool returns)
    {
        machine.Stop();
        _left.Remove((site.Cluster, machine));
        if (!returns)
            (machine.Id, machine.Directory) = (site.NewId(), site.NewDirectory());
        site.Say($"lets node {machine.Id} at {machine.Address} join the store");
        Start(machine);
        if (!site.HasFaults && !returns && site.Often("asks early"))
            site.Health.RequireFailure(machine, "shards", "it has not joined the store");
        ShardMap? before = null;
        var map = Run("join", JoinAsync);
        Nodes.Add(machine);
        Promise.Placement.Require(
            PromisedMoves.KeepsCopies(before!, map) && PromisedMoves.MovesOnlyTo(machine.Id, before!, map),
            $"node {machine.Id} joins, and shards move to other nodes");
        Promise.Placement.Require(
            !GoesByNumber || PromisedMoves.HasItsPart(machine.Id, map), $"node {machine.Id} gets too few shards");
        site.Insist("the wait for the map", () => machine.Shards?.Map?.Version >= map.Version);

        async Task<ShardMap> JoinAsync(ShardAdministrator administrator)
        {
            before ??= await administrator.ReadAsync();
            return await administrator.JoinAsync([new(machine.Id, machine.Address)]);
        }
    }

    /// <summary>Runs <c>serve --join</c>. In a grown store, the node gets the address of one other node.</summary>
    public void Start(Machine machine)
    {
        var cluster = site.Cluster;
        site.Provision(machine);
        Site.Assign(machine, cluster);
        if (IsGrown)
            cluster.Contacts[machine] = [site.Pick(Nodes)];
        // A wrong number counts only until the node has the map.
        var shards = cluster.Shards + site.Choose.Choose("wrong number", 2);
        machine.Serve(shards, joins: true, [.. cluster.NamedBy(machine)]);
    }

    /// <summary>Runs a command once. In a grown store, it gets the address of one node.</summary>
    /// <returns>Its failure; null if it has succeeded.</returns>
    public ClerkException? Ask(Func<Clerk, Task> command) =>
        site.Ask(command, endpoints: IsGrown ? [site.Pick(Nodes).Address] : null);

    /// <summary>Moves the shards away from a node. Unless it is a member of the controller, it stops then.</summary>
    public void Leave(Machine machine)
    {
        site.Say($"lets node {machine.Id} at {machine.Address} leave the store");
        var hadFaults = site.HasFaults;
        int[] others = [.. Nodes.Where(node => node != machine).Select(node => node.Id)];
        var before = Run("status", administrator => administrator.ReadAsync());
        foreach (var shard in site.Cluster.Stores.Where(shard => before.Shards[shard - 1].Count > others.Length))
            before = Move(shard, others);
        var map = Run("leave", administrator => administrator.LeaveAsync([machine.Id]));
        Promise.Placement.Require(
            map.Nodes.All(node => node.Id != machine.Id) && !map.Shards.Any(nodes => nodes.Contains(machine.Id)),
            $"node {machine.Id} has left, but is in the map");
        Promise.Placement.Require(
            PromisedMoves.KeepsCopies(before, map) && PromisedMoves.MovesOnlyFrom(machine.Id, before, map),
            $"node {machine.Id} leaves, and shards move away from other nodes");
        Promise.Placement.Require(
            hadFaults || !GoesByNumber || PromisedMoves.FillsEmptiestNodes(before, map),
            $"the shards of node {machine.Id} do not go to the nodes with the fewest");
        Configuration? controller = null;
        site.Insist("client members", async clerk => controller = await clerk.ChangeMembersAsync([]));
        if (controller!.Voters is [var only] && only == machine.Member.Id)
        {
            Run("join", administrator => administrator.JoinAsync([new(machine.Id, machine.Address)]));
            return;
        }

        new MemberProcedures(site).Remove(machine);
        if (controller.Find(machine.Member.Id) is null)
            _left.Add((site.Cluster, machine));
    }

    public ShardMap Move(int shard, int[] nodes)
    {
        site.Say($"moves shard {shard} to the nodes {string.Join(", ", nodes)}");
        var map = Run("move", administrator => administrator.MoveAsync(shard, nodes));
        Promise.Placement.Require(
            map.Shards[shard - 1].SequenceEqual(nodes.Order()), $"the map has shard {shard} elsewhere after its move");
        return map;
    }

    private static void RequireBalance(ShardMap map)
    {
        int[] loads = [.. map.Nodes.Select(node => map.Shards.Count(nodes => nodes.Contains(node.Id)))];
        Promise.Placement.Require(
            loads.Max() - loads.Min() <= 1, $"after a balance, the nodes have {string.Join(", ", loads)} shards");
    }

    private void MoveSomewhere(int shard) =>
        Move(shard, [.. site.Pick(Nodes, Swarm.Pick(site.Choose, "copies", 1, 2, 3, 3)).Select(node => node.Id)]);

    private void RequireRefusals(int shard)
    {
        var (unused, known, last) = (site.NewId(), Nodes[0], site.Cluster.Shards);
        (string, Func<ShardAdministrator, Task>)[] mistakes =
        [
            ("a move to an unknown node", administrator => administrator.MoveAsync(shard, [unused])),
            ("a move to no node", administrator => administrator.MoveAsync(shard, [])),
            ("a move of an unknown shard", administrator => administrator.MoveAsync(last + 1, [known.Id])),
            ("that all nodes leave", administrator => administrator.LeaveAsync([.. Nodes.Select(node => node.Id)])),
            ("a second node at one address", administrator => administrator.JoinAsync([new(unused, known.Address)])),
        ];
        var (what, mistake) = site.Pick(mistakes);
        site.Say($"asks for {what}");
        site.RequireRejection(what, clerk => mistake(new ShardAdministrator(clerk)));
    }

    /// <summary>Repeats a command until it succeeds. Then each shard must be where the map says.</summary>
    public ShardMap Run(string what, Func<ShardAdministrator, Task<ShardMap>> command)
    {
        ShardMap? map = null;
        site.Hesitate();
        site.Insist($"client shards {what}", () => Ask(RunAsync) is null);
        return map!;

        async Task RunAsync(Clerk clerk)
        {
            await using var administrator = new ShardAdministrator(clerk);
            map = await command(administrator);
            // The command has warned that it passes over a node, so the operator runs it again.
            if (what != "move" && administrator.Silent is [var silent, ..])
                throw new ClerkUnavailableException($"node {silent.Id} does not answer");
            foreach (var shard in what == "status" ? [] : site.Cluster.Stores)
            {
                var members = site.Cluster.Groups[shard].Members;
                Promise.Placement.Require(
                    members is null || members.Voters.Select(id => ReplicaId.NodeOf(id).Value).Order()
                        .SequenceEqual(map.Shards[shard - 1]),
                    $"`shards {what}` has ended, but shard {shard} has the members {members}");
            }
        }
    }
}
