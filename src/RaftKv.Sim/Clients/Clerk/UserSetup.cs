using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>Gives each host a certificate, and stores the <see cref="ClerkUsers"/> while the clients begin.</summary>
internal static class UserSetup
{
    public static ClerkUsers Begin(SimWorld world, SimCluster cluster, OperationSettings settings)
    {
        var users = settings.UnreadableKeys == 0
            ? new ClerkUsers()
            : new ClerkUsers(KeysIn(settings.UnreadableKeys), KeysIn(settings.UnwritableKeys));
        foreach (var machine in cluster.Machines)
            Certify(machine);
        cluster.MachineAdded += Certify;
        world.AddNode("administrator", platform => StoreAsync(world, cluster, users, platform)).Start();
        return users;

        KvKey[] KeysIn(int bits) =>
            [.. Enumerable.Range(0, settings.Keys).Where(key => (bits >> key & 1) == 1).Select(RequestDraws.KeyOf)];

        void Certify(Machine machine) =>
            machine.Hooks.Networks.Add((network, _) => new NamedPeers(network, IsServer, ClerkUsers.UserOn));

        bool IsServer(string address) => address == DirectorySettings.SecondLeader
            || address == users.HostWithNodeCertificate || cluster.Machines.Any(machine => machine.Address == address);
    }

    /// <summary>Returns no task, so that an exception fails the seed.</summary>
    private static async void StoreAsync(SimWorld world, SimCluster cluster, ClerkUsers users, NodePlatform platform)
    {
        var options = new ClerkOptions { ClusterId = SimCluster.ClusterId, Endpoints = cluster.Addresses };
        var value = StoredUsers.NextValue(users.ToStored(), platform.Entropy);
        try
        {
            await using var clerk = new Clerk(platform, options);
            while (!await TrySwapAsync(clerk, value))
                continue;
        }
        catch (KvRejectedException full) when (full.Refusal?.Reason == KvReason.StoreFull)
        {
            // The oracle has agreed that the other clients have filled the store.
            return;
        }
        finally
        {
            users.IsSetUpOver = true;
        }

        // A server that starts or joins later answers no client before it has caught up. A removed one may never do so.
        while (cluster.Machines.Any(machine => machine.Server is { Replica.Raft.IsBlank: false } on && Lacks(on)))
            await Task.Delay(TimeSpan.FromMilliseconds(50), platform.Time);
        users.EnforcedSince = world.Now;

        static bool Lacks(KvServer server) => server.StateMachine.State.Store.Find(UserRules.Key) is null;
    }

    private static async Task<bool> TrySwapAsync(Clerk clerk, byte[] value)
    {
        try
        {
            await clerk.CompareAndSwapAsync(UserRules.Key, null, value);
            return true;
        }
        catch (ClerkException failure) when (failure is ClerkUnavailableException or ClerkOutcomeUnknownException)
        {
            return false;
        }
    }
}
