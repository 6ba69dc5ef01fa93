using RaftKv.Consensus;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.World;
using RaftKv.Startup;

namespace RaftKv.Sim.Clients;

/// <summary>
/// Grows a further cluster of the class from one server to three. The operator stops the server, lists three members,
/// and starts them in any order. The new ones must end up in the first one's cluster.
/// </summary>
/// <param name="world">The world.</param>
/// <param name="cluster">The seed's cluster, which has the same name.</param>
/// <param name="withPlan">Gives a server the settings for a list of members.</param>
internal sealed class ClassGrowth(
    SimWorld world, SimCluster cluster,
    Func<StoreNodeOptions, Machine, IEnumerable<Machine>, StoreNodeOptions> withPlan)
{
    public void Run()
    {
        Machine[] all = [.. Enumerable.Range(1, 3).Select(id => cluster.NewMachine($"grown{id}", id))];
        var first = all[0];
        Start(first, [first]);
        world.Await("the first server's election", () => first.Server?.Replica.Raft.CommitIndex > new LogIndex(1));
        var founding = first.Server!.Node.Founding;
        first.Stop();
        foreach (var machine in all.OrderBy(_ => world.Choose.Bits("order of growth")).ToArray())
        {
            Start(machine, all);
            world.Sleep(BlankMember.TimeToListen(machine.Options) * world.Choose.Choose("pause of growth", 4));
        }

        foreach (var added in all[1..])
            Add(first, added, founding);
        Array.ForEach(all, machine => machine.Stop());
        cluster.Situations.Reach(Situation.ClassGrown);
    }

    private void Start(Machine machine, Machine[] members)
    {
        machine.Protocol = Wire.ProtocolVersions.Supported.Newest;
        machine.Configure = options => withPlan(options, machine, members);
        machine.Start(shards: 0, joins: false, members);
    }

    private void Add(Machine first, Machine added, ulong founding)
    {
        world.Await($"the start of {added.Address}", () => added.Server is not null);
        var raft = added.Server!.Replica.Raft;
        Promise.Identity.Require(
            raft.IsBlank, $"{added.Address} creates a second cluster of {raft.Configuration} beside {first.Address}");
        MemberChange[] change = [new(MemberChangeKind.AddLearner, raft.Id, added.Address)];
        // The leader takes one change at a time, and its members make their own.
        for (var end = world.Now + Waiting.Patience; first.Server?.Replica.Raft.Configuration.Find(raft.Id) is null;)
        {
            Promise.Progress.Require(world.Now < end, $"{first.Address} does not add {added.Address}");
            first.Post(async server => await server.Replica.ChangeMembershipAsync(change));
            world.Sleep(first.Options.Replica.Raft.HeartbeatInterval);
        }

        world.Await($"the data of {added.Address}", () => added.Server?.Node.Founding == founding);
    }
}
