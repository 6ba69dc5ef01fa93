using RaftKv.Consensus;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>The steps that test the users, the memory and the faults of embedded nodes.</summary>
internal sealed class EmbeddedProtections(EmbeddedCluster cluster, IDecisions choose)
{
    /// <summary>Stores users through the first member. Then each leader must deny a client without a user.</summary>
    public void RequireUsers()
    {
        var guest = cluster.World.AddNode("guest", _ => { });
        guest.Start();
        Lead(cluster.Programs[0]);
        var users = StoredUsers.NextValue(new ClerkUsers().ToStored(), cluster.Client.Platform!.Entropy);
        var isStored = cluster.Ask(
            cluster.Client, "the creation of the users",
            async clerk => await clerk.CompareAndSwapAsync(UserRules.Key, null, users));
        Promise.Embedded.Require(isStored, "the cluster rejects its users");
        foreach (var program in cluster.Programs)
        {
            if (Swarm.Often(choose, "restarts"))
                cluster.Start([program]);
            Lead(program);
            var reads = cluster.Ask(guest, "a read", async clerk => await clerk.GetAsync("key"), endpoint: program);
            var writes = cluster.Ask(
                guest, "a write", async clerk => await clerk.PutAsync("key", "guest"), endpoint: program);
            Promise.Embedded.Require(!reads && !writes, $"{program.Host} leads, and serves a client without a user");
            cluster.Write(GroupId.First, "key", "root");
        }
    }

    /// <summary>
    /// Overwrites one key with as many bytes as the heap has, mostly in one group at a time. No write may be refused,
    /// and the logs and the history must leave half of the heap.
    /// </summary>
    public void RequireBoundedMemory()
    {
        const int ValueBytes = 16 * 1024;
        var value = new string('x', ValueBytes);
        var group = cluster.Groups[0];
        for (var written = 0; written < EmbeddedProgram.SmallHeapBytes; written += ValueBytes)
        {
            if (choose.Choose("other group", 8) == 0)
                group = Swarm.Pick(choose, "group", [.. cluster.Groups]);
            cluster.Write(group, "key", value);
            foreach (var program in cluster.Programs)
            {
                var logs = cluster.Groups.Sum(each => program.Node!.Find(each)!.Raft.Log.PayloadBytes);
                var retained = logs + (program.Store?.StateMachine.HistoryBytes ?? 0);
                Promise.Embedded.Require(
                    retained <= EmbeddedProgram.SmallHeapBytes / 2,
                    $"{program.Host} retains {retained} bytes in a heap of {EmbeddedProgram.SmallHeapBytes}");
            }
        }
    }

    /// <summary>Sends a malformed request, and then a command that stops one group. The others must go on.</summary>
    public void RequireLocalFaults()
    {
        var victim = Swarm.Pick(choose, "group", [.. cluster.Groups]);
        foreach (var program in cluster.Programs)
            cluster.Run(cluster.Client, platform => cluster.TryProposeAsync(platform, program, victim, "malformed"));
        cluster.Write(victim, "key", "after a malformed request");

        EmbeddedProgram? hit = null;
        cluster.Insist("the fatal command", () =>
        {
            cluster.Run(cluster.Client, platform => cluster.TryWriteAsync(platform, victim, TextTable.FatalKey, ""));
            hit = Array.Find(cluster.Programs, program => program.Node!.Find(victim)!.IsStopped);
            return hit is not null;
        });
        foreach (var group in cluster.Groups.Where(each => each != victim))
            cluster.Write(group, "key", "after a fault");

        ServerStatus? status = null;
        var address = hit!.Self.Address;
        cluster.Ask(cluster.Client, "the status", async clerk => status = await clerk.GetStatusAsync(address));
        Promise.Health.Require(status is { Faults.Count: > 0 }, $"the status of {address} hides the end of {victim}");
    }

    private void Lead(EmbeddedProgram program) => cluster.Insist($"the transfer to {program.Host}", () =>
    {
        var id = program.Self.Id.Value;
        cluster.Ask(cluster.Client, "a transfer", async clerk => await clerk.TransferLeadershipAsync(id));
        return program.Store!.Replica.Raft.Role == Role.Leader;
    });
}
