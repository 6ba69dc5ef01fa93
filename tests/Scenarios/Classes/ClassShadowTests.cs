using RaftKv.Classes;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Server;
using Xunit;

namespace RaftKv.Scenarios.Classes;

/// <summary>With a shadow, calls go on during snapshots and comparisons.</summary>
public sealed class ClassShadowTests
{
    private static readonly TimeSpan _slowJob = TimeSpan.FromSeconds(20);

    [Fact]
    public void Calls_go_on_during_a_snapshot_which_has_the_state_of_its_entry() => Run(async lab =>
    {
        var names = lab.Client<Names>();
        await lab.LeadAsync(1);
        await names.CallAsync(n => n.Add("a"));
        SlowDown(lab, lab.Server(1));
        var index = lab.Server(1).Replica.Applied;
        lab.Server(1).Replica.Snapshots.TakeNow();
        var began = lab.Rig.Now;
        await names.CallAsync(n => n.Add("b"));
        Assert.InRange(lab.Rig.Now - began, TimeSpan.Zero, Rig.Moment);
        await lab.RestAsync();
        Assert.Equal(index, lab.Server(1).Replica.Raft.Snapshot.Index);
        await lab.DeployAsync<Names>(1);
        Assert.Equal(3, await names.CallAsync(n => n.Add("c")));
        await RequireShadowsAsync(lab);
    });

    [Fact]
    public void Calls_and_timers_go_on_during_a_comparison() => Run(async lab =>
    {
        var names = lab.Client<Names>();
        var leader = ObjectOf(lab.Cluster.Leader);
        SlowDown(lab, lab.Cluster.Leader);
        await names.CallAsync(n => n.Add("a"));
        await lab.Rig.UntilAsync(() => !leader.ShadowSurvey.IsCompleted, LabCluster.ElectionTimeout);
        await names.CallAsync(n => n.AddSoon("b"));
        await lab.Rig.SleepAsync(Rig.Ms(2000));
        Assert.Equal(3, await names.CallAsync(n => n.Add("c")));
        Assert.False(leader.ShadowSurvey.IsCompleted);
        await RequireShadowsAsync(lab);
    });

    [Fact]
    public void A_follower_finds_a_difference_after_its_leader_and_keeps_its_log() => Run(async lab =>
    {
        var follower = lab.Cluster.Follower;
        ObjectOf(follower).Shadow!.Add(shadow => ((Names)((ClassInstance)shadow).Value).Reads++, _ => { });
        await lab.RestAsync();
        SlowDown(lab, follower);
        await lab.Client<Names>().CallAsync(n => n.Add("a"));
        await lab.Rig.UntilAsync(() => !ObjectOf(follower).ShadowSurvey.IsCompleted, LabCluster.ElectionTimeout);
        var before = follower.Replica.Raft.Snapshot;
        follower.Replica.Snapshots.TakeNow();
        await lab.RestAsync();
        Assert.Contains("in the field Reads", Assert.Single(lab.Faults), StringComparison.Ordinal);
        Assert.Equal(before, follower.Replica.Raft.Snapshot);
    });

    [Fact]
    public void A_shadow_with_another_result_is_dropped_and_snapshots_go_on() => Run(async lab =>
    {
        var names = lab.Client<Names>();
        var leader = lab.Cluster.Leader;
        await names.CallAsync(n => n.Read());
        await names.CallAsync(n => n.ResetReads());
        var index = leader.Replica.Applied;
        leader.Replica.Snapshots.TakeNow();
        await lab.RestAsync();
        Assert.Equal(1, lab.Logged("until a restart: command 1, 'ResetReads', has another result there"));
        Assert.Equal(index, leader.Replica.Raft.Snapshot.Index);
    });

    [Fact]
    public void A_shadow_is_dropped_before_the_class_is_full() => Run(async lab =>
    {
        await lab.Client<Names>().CallAsync(n => n.Add(new string('a', 370_000)));
        await lab.RestAsync();
        Assert.Equal(3, lab.Logged("the heap has no room for it"));
        Assert.Equal(2, await lab.Client<Names>().CallAsync(n => n.Add("b")));
        Assert.Empty(lab.Faults);
    });

    [Fact]
    public void No_version_waits_for_a_shadow_that_was_dropped_at_the_start() => Run(async lab =>
    {
        await lab.Client<Names>().CallAsync(n => n.Add(new string('a', 370_000)));
        await lab.RestAsync();
        lab.Cluster.Servers.ForEach(server => server.Replica.Snapshots.TakeNow());
        await lab.RestAsync();
        await lab.DeployAsync<MoreFields>(1, 2, 3);
        Assert.Equal([3, 3, 3], lab.Versions);
        Assert.Equal(2, await lab.Client<Names>().CallAsync(n => n.Add("b")));
    });

    [Fact]
    public void Commands_wait_when_too_many_are_queued_for_the_shadow() => Run(async lab =>
    {
        var follower = lab.Cluster.Follower;
        SlowDown(lab, follower);
        follower.Replica.Snapshots.TakeNow();
        for (var call = 0; call < 6; call++)
            await lab.Client<Names>().CallAsync(n => n.Remove(new string('a', 60_000)));
        Assert.InRange(ObjectOf(follower).Shadow!.BacklogBytes, 240_000, 250_000);
        await RequireShadowsAsync(lab);
        Assert.Equal(lab.Cluster.Leader.Replica.Applied, follower.Replica.Applied);
    });

    [Fact]
    public void Both_instances_keep_one_order_through_snapshots_and_versions() => Run(async lab =>
    {
        await DisorderAsync("y");
        await lab.DeployAsync<SameFields>(1, 2, 3);
        await DisorderAsync("m");
        await lab.DeployAsync<MoreFields>(1, 2, 3);
        await DisorderAsync("c");
        Assert.Equal([3, 3, 3], lab.Versions);

        async Task DisorderAsync(string prefix)
        {
            await lab.Client<Names>().CallAsync(n => n.Add($"{prefix}2"));
            await lab.Client<Names>().CallAsync(n => n.Add($"{prefix}1"));
            lab.Cluster.Leader.Replica.Snapshots.TakeNow();
            await RequireShadowsAsync(lab);
            string? ofShadow = null;
            ObjectOf(lab.Cluster.Leader).Shadow!.Add(OrderOf, order => ofShadow = order);
            await lab.RestAsync();
            Assert.Equal(OrderOf(ObjectOf(lab.Cluster.Leader).Instance), ofShadow);
        }

        static string OrderOf(IHostedInstance instance) => ((Names)((ClassInstance)instance).Value).Order;
    });

    private static void Run(Func<ClassLab, Task> test) => ClassLab.Run<Names>(test, lab =>
    {
        lab.MemoryBytes = 4 << 20;
        lab.Serving = lab.Serving with { KeepsShadow = true };
    });

    private static ClassObject ObjectOf(KvServer server) => server.StateMachine.State.Class.Object;

    private static void SlowDown(ClassLab lab, KvServer server) =>
        lab.ReplaceWorker(server, job => ClassLab.AfterAsync(lab.Rig, _slowJob, job));

    private static async Task RequireShadowsAsync(ClassLab lab)
    {
        await lab.RestAsync();
        Assert.Empty(lab.Faults);
        Assert.All(lab.Cluster.Servers, server => Assert.Equal(0, ObjectOf(server).Shadow?.BacklogBytes));
    }

    [ClassVersion(1)]
    private class Names
    {
        private readonly HashSet<string> _names = [];
        private int _additions;

        public int Reads { get; set; }

        public string Order => string.Join(' ', _names);

        public int Add(string name)
        {
            _names.Add(name);
            return ++_additions;
        }

        public long AddSoon(string name) =>
            Replicated.CallAt(Replicated.Time.GetUtcNow().AddSeconds(1), () => Add(name));

        public bool Remove(string name) => _names.Remove(name);

        public int ResetReads()
        {
            var reads = Reads;
            Reads = 0;
            return reads;
        }

        /// <summary>A query that writes, by mistake.</summary>
        [Query]
        public int Read() => ++Reads;
    }

    [ClassVersion(2)]
    private sealed class SameFields : Names;

    [ClassVersion(3)]
    private sealed class MoreFields : Names
    {
        public int Added { get; set; }
    }
}
