using RaftKv.Classes;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Server;

/// <summary>Members ask each other while Raft's links work, but a new connection is slow to open.</summary>
public sealed class MemberChannelsTests
{
    private static readonly TimeSpan _lookup = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan _comparisonInterval = TimeSpan.FromSeconds(30);

    [Fact]
    public void The_first_comparison_finds_a_damaged_member() => RunStore(async (rig, cluster) =>
    {
        rig.World.Network.ConnectDelay = _lookup;
        cluster.Follower.StateMachine.BumpRevision(1);

        await rig.SleepAsync(_comparisonInterval * 1.5);

        Assert.Equal(KvAlarmKind.Corrupt, Assert.Single(cluster.Leader.StateMachine.Alarms.Raised).Kind);
    });

    [Fact]
    public void A_comparison_warns_of_a_running_member_that_never_answers() => RunStore(async (rig, cluster) =>
    {
        var down = cluster.Follower;
        var running = cluster.Servers.Except([cluster.Leader, down]).Single();
        cluster.HostOf(down).Pause();
        rig.World.Network.ConnectDelay = TimeSpan.FromHours(1);

        await rig.SleepAsync(_comparisonInterval * 1.8);

        Assert.Contains($"with {running.Replica.Raft.Id}", Assert.Single(LinesWith(rig, "cannot compare")));
    });

    [Fact]
    public void Members_can_be_added() => RunStore(async (rig, cluster) =>
    {
        int[] ids = [4, 5, 6];
        await using var clerk = cluster.NewClerk();
        await clerk.PutAsync("k", "v");
        cluster.Configure = each => each with { Replica = each.Replica with { FirstStart = FirstStart.Joins } };
        foreach (var id in ids)
            await cluster.StartAsync(id);
        rig.World.Network.ConnectDelay = _lookup;

        await clerk.ChangeMembersAsync(
            [.. ids.Select(id => new MemberChange(MemberChangeKind.AddLearner, new(id), cluster.AddressOf(id)))]);

        Assert.Equal(6, cluster.Leader.Replica.Raft.Configuration.Members.Count);
    });

    [Fact]
    public void A_member_without_the_etcd_API_learns_of_its_missed_removal() => RunStore(async (rig, cluster) =>
    {
        var leader = cluster.Leader;
        var removed = cluster.Follower;
        var id = removed.Replica.Raft.Id;
        cluster.HostOf(removed).Post(removed.Dispose);
        await rig.SleepAsync(Rig.Moment);
        await LabCluster.OnAsync(
            leader, () => leader.Replica.ChangeMembershipAsync([new(MemberChangeKind.Remove, id)]));
        await rig.SleepAsync(_comparisonInterval);
        rig.World.Network.ConnectDelay = _lookup;

        await cluster.StartAsync(id.Value);
        await rig.SleepAsync(_lookup * 5);

        Assert.Single(LinesWith(rig, "was removed while it was down"));
    });

    [Fact]
    public void A_method_that_a_member_lacks_stays_out_of_the_log() => RunClass(async (rig, _, notes) =>
    {
        rig.World.Network.ConnectDelay = _lookup;

        await Assert.ThrowsAsync<KvRejectedException>(() => notes.CallAsync(each => each.Replace("b")));

        Assert.Equal(2, await notes.CallAsync(each => each.Append("c")));
    });

    [Fact]
    public void A_member_that_hangs_holds_a_method_back_only_briefly() => RunClass(async (rig, cluster, notes) =>
    {
        cluster.HostOf(cluster.Servers[2]).Pause();
        var began = rig.Now;

        Assert.Equal(3, await notes.CallAsync(each => each.Replace("abc")));

        Assert.InRange(rig.Now - began, TimeSpan.Zero, cluster.Leader.Replica.Raft.Options.ElectionTimeout * 2);
    });

    [Fact]
    public void A_long_question_gets_its_answer_and_delays_no_short_one() => RunClass(async (rig, cluster, notes) =>
    {
        var leader = cluster.Leader;
        var raft = leader.Replica.Raft;
        var link = rig.World.Network.Link(cluster.HostOf(leader).Index, cluster.HostOf(cluster.Servers[2]).Index);
        link.Wire = new(rig.World.Scheduler) { BytesPerSecond = 50_000 };
        var text = new string('x', 250_000);
        var call = notes.CallAsync(each => each.Replace(text));
        await rig.SleepAsync(Rig.Moment);
        var channels = leader.Node.ChannelsOf(leader.Group);

        var status = await LabCluster.OnAsync(
            leader, () => channels.AskStatusAsync(raft.Configuration.Members[2], raft.Options.ElectionTimeout));

        Assert.NotNull(status);
        await Assert.ThrowsAsync<KvRejectedException>(() => call);
    });

    private static IEnumerable<string> LinesWith(Rig rig, string text) =>
        rig.Lines.Select(line => $"{line}").Where(line => line.Contains(text, StringComparison.Ordinal));

    private static void RunStore(Func<Rig, LabCluster, Task> test) =>
        Run(_ => new KvOptions { CompareStatesEvery = _comparisonInterval }, test);

    /// <summary>Node 1 leads, and node 3 has the older class.</summary>
    private static void RunClass(Func<Rig, LabCluster, ReplicatedClient<NewerNotes>, Task> test) => Run(
        id => new KvOptions { Class = new ReplicatedClass(id == 3 ? typeof(Notes) : typeof(NewerNotes)) },
        async (rig, cluster) =>
        {
            await using var clerk = cluster.NewClerk();
            var notes = new ReplicatedClient<NewerNotes>(clerk);
            // The first call has opened the connections of its leader, so another member must lead afterwards.
            await clerk.TransferLeadershipAsync(2);
            await notes.CallAsync(each => each.Append("a"));
            await clerk.TransferLeadershipAsync(1);
            await notes.CallAsync(each => each.Append(""));
            await rig.SleepAsync(Rig.Moment);
            await test(rig, cluster, notes);
        });

    private static void Run(Func<int, KvOptions> storeOf, Func<Rig, LabCluster, Task> test) => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 3)
        {
            HasOwnHosts = true,
            Configure = each => each with { KeyValue = storeOf(each.Replica.Raft.Id.Value) },
        };
        await cluster.StartAsync();
        await test(rig, cluster);
    });

    private class Notes
    {
        protected string Text { get; set; } = "";

        public int Append(string text) => (Text += text).Length;
    }

    private sealed class NewerNotes : Notes
    {
        public int Replace(string text) => (Text = text).Length;
    }
}
