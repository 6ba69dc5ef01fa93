using System.Text;
using RaftKv.Consensus;
using RaftKv.Server;
using RaftKv.Sim.World;

namespace Samples;

/// <summary>Replicates a <see cref="LockTable"/> on three simulated servers.</summary>
internal static class LockServers
{
    public static async Task RunAsync(string[] args)
    {
        // Three servers, each on a host of the simulated world.
        var world = new SimWorld(seed: 1);
        var members = new Configuration(Enumerable.Range(1, 3).Select(id =>
            new Member(new NodeId(id), $"n{id}:1", MemberRole.Voter)));
        var servers = new Replica<LockResult>?[3];
        // Like an operator's "init", this founds each server once. A later start never does, even without its data.
        var toInit = members.Voters.ToHashSet();
        foreach (var member in members.Members)
            world.AddNode($"n{member.Id.Value}", platform => Boot(member, platform)).Start();

        Console.WriteLine(Do("take door alice"));
        Console.WriteLine(Do("take door bob"));
        world.Nodes[Leader()].Crash(isPowerLoss: true);
        Console.WriteLine(Do("take door bob"));
        Console.WriteLine(Do("give door alice"));
        Console.WriteLine(Do("add 5"));

        async void Boot(Member member, RaftKv.Platform.NodePlatform platform)
        {
            if (toInit.Remove(member.Id))
                await RaftNode.FoundAsync("locks", member.Id, members, new(), platform.Disk);
            var options = new ReplicaOptions { Raft = new RaftOptions { Id = member.Id }, SnapshotEveryEntries = 100 };
            var node = new RaftNode(
                new RaftNodeOptions { ClusterId = "locks", Id = member.Id, Address = member.Address }, platform);
            servers[member.Id.Value - 1] = await node.StartGroupAsync(GroupId.First, options, new LockTable());
        }

        // Proposes to whoever leads until the command is applied.
        LockResult Do(string command)
        {
            for (var attempt = 0; attempt < 100; attempt++)
            {
                Task<ProposalOutcome<LockResult>>? proposal = null;
                var leader = Leader();
                world.Nodes[leader].Post(() =>
                    proposal = servers[leader]!.ProposeAsync(Encoding.UTF8.GetBytes(command)));
                world.RunUntil(() => proposal is { IsCompleted: true }, TimeSpan.FromSeconds(5));
                if (proposal is { IsCompleted: true, Result.Status: ProposalStatus.Applied })
                    return proposal.Result.Result;
            }

            throw new TimeoutException($"'{command}' was not applied: {world.Failure}");
        }

        int Leader()
        {
            world.RunUntil(() => Find() >= 0, TimeSpan.FromMinutes(1));
            return Find();

            int Find() => Enumerable.Range(0, 3).Where(index => world.Nodes[index].IsRunning)
                .FirstOrDefault(index => servers[index]?.Raft.Role == Role.Leader, -1);
        }
    }
}
