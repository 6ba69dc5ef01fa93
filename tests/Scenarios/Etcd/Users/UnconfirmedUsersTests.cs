using RaftKv.CoreRigs;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Server;
using Xunit;

namespace RaftKv.Scenarios.Etcd.Users;

/// <summary>A member that cannot read its own users is closed to all.</summary>
public sealed class UnconfirmedUsersTests
{
    private static readonly byte[] _junk = "no users"u8.ToArray();

    [Fact]
    public void Unreadable_users_in_the_state_count_as_enabled() => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 1);
        await cluster.StartAsync();
        var store = KvRig.WithHistory();
        var users = new UnconfirmedUsers(cluster.Leader.Replica, store.Machine);
        Assert.False(users.MayBeEnabled);

        store.Execute(KvRequest.Put(UserRules.Key, _junk));

        Assert.True(users.MayBeEnabled);
        Assert.Empty(users.Newest.Users);
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void So_do_those_in_an_entry_that_is_not_applied(bool isSwap) => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 2);
        await cluster.StartAsync();
        var leader = cluster.Leader;
        var users = new UnconfirmedUsers(leader.Replica, leader.StateMachine);
        Assert.False(users.MayBeEnabled);
        await cluster.StopAsync(cluster.Follower.Replica.Raft.Id.Value);
        var write = isSwap ? KvRequest.CompareAndSwap(UserRules.Key, null, _junk) : KvRequest.Put(UserRules.Key, _junk);

        var proposal = leader.ProposeAsync(LabCluster.Command(write)).AsTask();
        await rig.SleepAsync(Rig.Moment);

        Assert.False(proposal.IsCompleted);
        Assert.True(users.MayBeEnabled);
        Assert.Empty(users.Newest.Users);
    });
}
