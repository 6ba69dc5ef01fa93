using RaftKv.Classes;
using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Server;
using Xunit;

namespace RaftKv.Scenarios.Classes;

/// <summary>Which methods a replicated class may have, and when a new one may be called.</summary>
public sealed class MethodRuleTests
{
    private interface IWaits
    {
        Task RunAsync();
    }

    private interface IGeneric
    {
        void Run<T>();
    }

    private interface IByReference
    {
        void Run(ref int count);
    }

    private interface IOverloaded
    {
        void Run();

        void Run(int count);
    }

    private interface IStores<in TArgument, out TResult>
    {
        TResult Run(TArgument value);
    }

    [Theory]
    [InlineData(typeof(IWaits), "asynchronous")]
    [InlineData(typeof(IGeneric), "generic")]
    [InlineData(typeof(IByReference), "with ref")]
    [InlineData(typeof(IOverloaded), "overloads")]
    [InlineData(typeof(IStores<List<object>, int>), "argument value:")]
    [InlineData(typeof(IStores<int, (int, Exception)>), "result.Item2:")]
    public void A_method_that_cannot_be_replicated_is_named(Type type, string cause) =>
        Assert.Contains(cause, Record.Exception(() => ReplicatedClass.ForServer(type))?.Message);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_new_method_waits_for_the_upgrade_of_all_members(bool hasSnapshots) => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 2) { Configure = Hosting<Counter> };
        await cluster.StartAsync();
        await using var clerk = cluster.NewClerk();
        await new ReplicatedClient<Counter>(clerk).CallAsync(counter => counter.Add(1));
        var client = new ReplicatedClient<NewCounter>(clerk);
        cluster.Configure = Hosting<NewCounter>;

        await UpgradeFollowerAndLetItLeadAsync();
        await Fails.WithAsync<KvRejectedException>("upgrade all", () => client.CallAsync(counter => counter.Negate()));

        await UpgradeFollowerAndLetItLeadAsync();
        Assert.Equal(-1, await client.CallAsync(counter => counter.Negate()));

        async Task UpgradeFollowerAndLetItLeadAsync()
        {
            await cluster.SettleAsync();
            var replica = cluster.Follower.Replica;
            if (hasSnapshots)
                replica.Snapshots.TakeNow();
            await rig.SleepAsync(Rig.Moment);
            await cluster.StopAsync(replica.Raft.Id.Value);
            await cluster.StartAsync(replica.Raft.Id.Value);
            await cluster.SettleAsync();
            await cluster.Leader.Replica.TransferAsync();
            await cluster.SettleAsync();
            // The former leader would reject the call by itself.
            await clerk.GetMembersAsync();
        }
    });

    [Theory]
    [InlineData(1.2)]
    [InlineData(10)]
    public void A_member_that_pauses_is_not_taken_for_upgraded(double electionTimeouts) => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 2)
        {
            HasOwnHosts = true,
            Configure = each => each.Replica.Raft.Id.Value == 1 ? Hosting<NewCounter>(each) : Hosting<Counter>(each),
        };
        await cluster.StartAsync();
        await using var clerk = cluster.NewClerk();
        var client = new ReplicatedClient<NewCounter>(clerk);
        await clerk.TransferLeadershipAsync(1);
        await client.CallAsync(counter => counter.Add(1));
        var old = cluster.Follower;

        cluster.HostOf(old).Pause();
        var call = client.CallAsync(counter => counter.Negate());
        await rig.SleepAsync(old.Replica.Raft.Options.ElectionTimeout * electionTimeouts);
        cluster.HostOf(old).Resume();

        await Assert.ThrowsAnyAsync<ClerkException>(() => call);
        await clerk.TransferLeadershipAsync(1);
        await client.CallAsync(counter => counter.Add(1));
        await Fails.WithAsync<KvRejectedException>("upgrade all", () => client.CallAsync(counter => counter.Negate()));
        Assert.Equal(3, await client.CallAsync(counter => counter.Add(1)));
    });

    private static KvServerOptions Hosting<T>(KvServerOptions options) =>
        options with { KeyValue = new KvOptions { Class = new ReplicatedClass(typeof(T)) } };

    public sealed class Counter
    {
        private int _count;

        public int Add(int step) => _count += step;
    }

    public sealed class NewCounter
    {
        private int _count;

        public int Add(int step) => _count += step;

        public int Negate() => _count = -_count;
    }
}
