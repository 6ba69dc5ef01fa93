using RaftKv.Consensus;
using RaftKv.Server;
using RaftKv.Sim.World;
using RaftKv.Storage;

namespace Samples;

/// <summary>Runs ten counters on three simulated servers.</summary>
internal static class ManyGroups
{
    public static async Task RunAsync(string[] args)
    {
        var world = new SimWorld(seed: 1);
        var members = new Configuration(Enumerable.Range(1, 3).Select(id =>
            new Member(new NodeId(id), $"n{id}", MemberRole.Voter)));
        var counters = new Replica<long>[3, 10];
        // Like an operator's "init", this founds each server once. A later start never does, even without its data.
        var toInit = members.Voters.ToHashSet();
        foreach (var member in members.Members)
            world.AddNode(member.Address, async platform =>
            {
                var node = new RaftNode(
                    new() { ClusterId = "counters", Id = member.Id, Address = member.Address }, platform);
                var options = new ReplicaOptions
                {
                    Raft = new() { Id = member.Id },
                    FirstStart = toInit.Remove(member.Id) ? FirstStart.Founds(members) : FirstStart.Refused,
                };
                for (var group = 0; group < 10; group++)
                    counters[member.Id.Value - 1, group] =
                        await node.StartGroupAsync(new GroupId(group), options, new Counter());
            }).Start();
        world.RunFor(TimeSpan.FromSeconds(5));

        var total = 0L;
        for (var (server, group) = (0, 0); group < 10; server = (server + 1) % 3)
        {
            if (counters[server, group] is not { Raft.Role: Role.Leader } leader)
                continue;
            world.Nodes[server].Post(async () =>
            {
                var outcome = await leader.ProposeAsync(new byte[10]);
                total += outcome.Result;
            });
            group++;
        }

        world.RunFor(TimeSpan.FromSeconds(1));
        Console.WriteLine(total);
    }

    sealed class Counter : IStateMachine<long>
    {
        private long _count;
        public long Apply(LogIndex index, ReadOnlyMemory<byte> command) => _count += command.Length;
        public long Query(ReadOnlyMemory<byte> query) => _count;
        public ISnapshotCut Cut() => SmallState.Cut(BitConverter.GetBytes(_count));
        public ISnapshotRestore BeginRestore() =>
            SmallState.Restore(state => _count = BitConverter.ToInt64(state.Span));
    }
}
