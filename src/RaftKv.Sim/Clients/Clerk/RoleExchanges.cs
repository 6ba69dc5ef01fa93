using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Faults;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>Lets two users of the Clerks exchange their roles again and again, while their calls are open.</summary>
internal sealed class RoleExchanges(SimWorld world, SimCluster cluster, ClerkUsers users, TimeSpan meanInterval)
    : RepeatingFaults(world, meanInterval, Lanes.Cluster.RoleExchanges)
{
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(20);

    private readonly SimNode _host = world.AddNode("roles", _ => { });

    public bool IsBusy { get; private set; }

    public bool CanBegin => !IsBusy && !IsStopped && users.EnforcedSince is not null;

    /// <summary>Exchanges the roles now. This requires <see cref="CanBegin"/>.</summary>
    public void BeginExchange()
    {
        IsBusy = true;
        users.Settled = null;
        users.AreExchanged = !users.AreExchanged;
        World.Scheduler.Record(null, TraceKind.Membership, 0, 0, $"the owner and the viewer exchange their roles");
        _host.StartIfDown();
        _host.Post(() => Exchange(_host.Platform!));
    }

    protected override void Strike()
    {
        if (CanBegin)
            BeginExchange();
    }

    /// <summary>Returns no task, so that an exception fails the seed.</summary>
    private async void Exchange(NodePlatform platform)
    {
        var known = cluster.Current;
        if (await TrySwapAsync(platform, known))
        {
            var revision = known.Groups[0].Revision;
            var index = known.Groups[0].Applied;
            while (cluster.Current == known && !IsStopped && Lags(index))
                await Task.Delay(_pause, platform.Time);
            if (cluster.Current == known && !IsStopped)
            {
                users.Settled = (World.Now, revision);
                World.Scheduler.Record(null, TraceKind.Membership, 1, 0, $"all servers have the new roles");
            }
        }

        IsBusy = false;
    }

    /// <summary>A server that starts or joins later answers no client before it has caught up.</summary>
    /// <remarks>The revision would not do: a server has it in the middle of the entry, before the users.</remarks>
    private bool Lags(LogIndex index) => cluster.ServersOf(cluster.Current.Groups[0])
        .Any(server => !server.Replica.Raft.IsBlank && server.Replica.Applied < index);

    /// <summary>Each value has a new secret. So an attempt in doubt cannot take effect after a later one.</summary>
    private async Task<bool> TrySwapAsync(NodePlatform platform, KnownCluster known)
    {
        var options = new ClerkOptions
        {
            ClusterId = SimCluster.ClusterId,
            Endpoints = cluster.Addresses,
            // The operator may give one of these addresses to another cluster before the exchange ends.
            Founding = () => known.Founding,
            OperationTimeout = cluster.Machines[0].Options.Replica.Raft.ElectionTimeout * 6,
        };
        await using var clerk = new Clerk(platform, options);
        try
        {
            var old = await clerk.GetAsync(UserRules.Key);
            var next = users.ToStored();
            next.Revision = StoredUsers.Parse(old.GetValueOrDefault().Span)!.Revision;
            var value = StoredUsers.NextValue(next, platform.Entropy);
            return (await clerk.CompareAndSwapAsync(UserRules.Key, old, value)).Swapped;
        }
        catch (ClerkException failure)
            when (failure is not KvRejectedException { Refusal: not { Reason: KvReason.StoreFull } })
        {
            return false;
        }
    }
}
