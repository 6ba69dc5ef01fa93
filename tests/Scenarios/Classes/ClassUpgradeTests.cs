using RaftKv.Classes;
using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Maintenance;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.World;
using RaftKv.Storage;
using Samples;
using Xunit;

namespace RaftKv.Scenarios.Classes;

/// <summary>Servers get other code for their class, with and without a new version.</summary>
public sealed class ClassUpgradeTests
{
    private enum Kind
    {
        Plain,
        Urgent,
    }

    [Fact]
    public void A_version_begins_when_all_members_have_it() => ClassLab.Run<First>(async lab =>
    {
        var client = lab.Client<Second>();
        await lab.DeployAsync<Second>(1, 2);
        foreach (var leader in (int[])[1, 3])
        {
            await lab.LeadAsync(leader);
            Assert.Equal(new Second.Job(5), await client.CallAsync(c => c.Add(new Second.Job(5))));
            await Assert.ThrowsAsync<KvRejectedException>(() => client.CallAsync(c => c.Add(new Second.Job(5, 2))));
            await Assert.ThrowsAsync<KvRejectedException>(() => client.CallAsync(c => c.Clear()));
        }

        Assert.Equal([1, 1, 1], lab.Versions);
        await lab.DeployAsync<Second>(3);
        Assert.Equal([2, 2, 2], lab.Versions);
        Assert.Equal(new First.Job(6), await lab.Client<First>().CallAsync(c => c.Add(new First.Job(5))));
        for (var leader = 1; leader <= 3; leader++)
        {
            await lab.LeadAsync(leader);
            Assert.Equal((16, 1), await client.CallAsync(c => c.Totals()));
        }

        Assert.Empty(lab.Faults);
    });

    [Fact]
    public void A_server_can_go_back_until_the_version_has_begun() => ClassLab.Run<First>(async lab =>
    {
        await lab.Client<First>().CallAsync(c => c.Add(new First.Job(5)));
        await lab.DeployAsync<Second>(1);
        lab.Server(1).Replica.Snapshots.TakeNow();
        await lab.RestAsync();
        await lab.DeployAsync<First>(1);
        await lab.DeployAsync<Second>(1, 2, 3);
        var refusal = await Assert.ThrowsAnyAsync<IOException>(() => lab.DeployAsync<First>(1));
        Assert.Contains("needs version 2 of First", refusal.Message, StringComparison.Ordinal);
    });

    [Fact]
    public void A_server_that_is_too_old_for_an_entry_stops() => ClassLab.Run<Second>(async lab =>
    {
        lab.Cluster.ExpectsFault = true;
        var upgrade = LeaderCalls.Upgrade with { Value = new HostedVersion(3, "{}").Encode() };
        var leader = lab.Cluster.Leader;
        await leader.ProposeAsync(LabCluster.Command(upgrade));
        Assert.Contains("needs version 3 of Second", ((IReplica)leader.Replica).Fault, StringComparison.Ordinal);
    });

    [Fact]
    public void Declaring_a_version_keeps_the_data() => ClassLab.Run<Unversioned>(async lab =>
    {
        await lab.Client<Unversioned>().CallAsync(c => c.Set("a", Kind.Urgent));
        lab.Server(2).Replica.Snapshots.TakeNow();
        await lab.DeployAsync<Declared>(1);
        await lab.LeadAsync(1);
        await lab.Client<Declared>().CallAsync(c => c.Set("b", Kind.Plain));
        Assert.Equal([0, 0, 0], lab.Versions);
        await lab.DeployAsync<Declared>(2, 3);
        Assert.Equal([1, 1, 1], lab.Versions);
        Assert.Equal(
            [Kind.Urgent, Kind.Plain, Kind.Plain], await lab.Client<Unversioned>().CallAsync(c => c.Set("c", 0)));
        await lab.RestAsync();
        Assert.Empty(lab.Faults);
    });

    [Fact]
    public void Later_code_puts_no_new_field_into_a_snapshot_without_a_version() => ClassLab.Run<Unversioned>(
        async lab =>
        {
            await lab.DeployAsync<Counted>();
            var configure = lab.Cluster.Configure;
            lab.Cluster.Configure = options =>
                configure(options with { Replica = options.Replica with { SnapshotEveryEntries = 5 } });
            for (var i = 0; i < 10; i++)
                await lab.Client<Unversioned>().CallAsync(c => c.Set("a", Kind.Urgent));
            await lab.Cluster.StopAsync(1);
            await lab.Cluster.StartAsync(1);
            await lab.RestAsync();

            await lab.DeployAsync<Unversioned>(1);

            Assert.Equal(lab.Cluster.Leader.Replica.Applied, lab.Server(1).Replica.Applied);
            Assert.Empty(lab.Faults);
        });

    [Fact]
    public void The_directory_of_release_0_3_0_gets_its_first_version() => Rig.Run(async rig =>
    {
        ReleasedData.Unpack("e9dd8e5-class").CopyTo("data/", ((SimStorage)rig.Host.Storage).Volume);
        var options = new KvServerOptions
        {
            ClusterId = RaftKvClient.DefaultClusterId,
            Address = rig.Host.Name,
            Replica = new() { Raft = new() { Id = new(1) }, FirstStart = FirstStart.Refused },
            KeyValue = new() { Class = ReplicatedClass.ForServer(typeof(Bookings)) },
        };
        using var server = await KvServer.StartAsync(options, rig.Platform);
        await rig.UntilAsync(() => server.StateMachine.State.Class.HasVersion, Rig.Ms(5000));
        var bookings = (Bookings)((ClassInstance)server.StateMachine.State.Class.Object.Instance).Value;
        bookings.Book(51, "guest 51");
        Assert.Equal(Enumerable.Range(1, 51).Select(n => new Ticket(n, n, $"guest {n}")), bookings.Tickets());
    });

    [Fact]
    public void A_fix_without_a_version_is_noticed_even_if_all_servers_replay() => ClassLab.Run<First>(async lab =>
    {
        await lab.Client<First>().CallAsync(c => c.Add(new First.Job(0)));
        await lab.Client<First>().CallAsync(c => c.Add(new First.Job(5)));
        await lab.RestAsync();
        await lab.DeployAsync<OtherResult>(1, 2, 3);
        Assert.Equal(3, lab.Faults.Count(fault => fault.Contains("command 2, 'Add'", StringComparison.Ordinal)));
        await lab.DeployAsync<First>(1, 2, 3);
        Assert.Empty(lab.Faults);
        lab.Serving = lab.Serving with { AcceptsReplay = true };
        await lab.DeployAsync<OtherResult>(1, 2, 3);
        Assert.Empty(lab.Faults);
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_new_server_gets_no_entry_of_an_older_version(bool restarts) => ClassLab.Run<First>(async lab =>
    {
        await lab.Client<First>().CallAsync(c => c.Add(new First.Job(5)));
        await lab.DeployAsync<Next>(1, 2, 3);
        await lab.DeployAsync<CleanedUp>(restarts ? [1, 2, 3] : []);
        await lab.JoinAsync(4);
        Assert.Equal([2, 2, 2, 2], lab.Versions);
        Assert.Empty(lab.Faults);
    });

    [Fact]
    public void A_new_server_gets_no_entry_whose_replay_was_accepted() => ClassLab.Run<First>(async lab =>
    {
        await lab.Client<First>().CallAsync(c => c.Add(new First.Job(5)));
        await lab.RestAsync();
        // The logs then end with an entry that is no command.
        await lab.LeadAsync(1);
        await lab.LeadAsync(2);
        lab.Serving = lab.Serving with { AcceptsReplay = true };
        await lab.DeployAsync<OtherResult>(1, 2, 3);
        lab.Serving = lab.Serving with { AcceptsReplay = false };
        await lab.DeployAsync<OtherResult>(1, 2, 3);
        await lab.JoinAsync(4);
        Assert.Equal(1, lab.Server(4).StateMachine.State.Class.Commands);
        Assert.Empty(lab.Faults);
    });

    [Fact]
    public void A_server_that_differs_gives_no_backup() => ClassLab.Run<First>(async lab =>
    {
        await lab.Client<First>().CallAsync(c => c.Add(new First.Job(5)));
        await lab.RestAsync();
        await lab.DeployAsync<OtherResult>(1);
        var disk = lab.Rig.Platform.Disk;
        await lab.LeadAsync(3);
        List<string> refusals = [];
        var saved = await StoreBackup.SaveAsync(lab.Clerk, disk, "backup", (_, why) => refusals.Add(why.Message));
        Assert.Equal(lab.Cluster.AddressOf(2), Assert.Single(saved).Server);
        Assert.Contains("on node 1 differs from", Assert.Single(refusals), StringComparison.Ordinal);
    });

    [Fact]
    public void The_data_of_another_class_is_refused_with_its_name() => ClassLab.Run<First>(async lab =>
    {
        var refusal = await Assert.ThrowsAsync<IOException>(() => lab.DeployAsync<Declared>(1));
        Assert.StartsWith("The data belongs to the class First, but", refusal.Message, StringComparison.Ordinal);
        Assert.Null(refusal.InnerException);
    });

    [Fact]
    public void A_version_begins_if_all_servers_differ_but_not_if_only_some_do() => ClassLab.Run<First>(async lab =>
    {
        await lab.Client<First>().CallAsync(c => c.Add(new First.Job(5)));
        await lab.RestAsync();
        await lab.DeployAsync<Ungated>(1, 2);
        await lab.DeployAsync<Next>(3);
        Assert.Equal([1, 1, 1], lab.Versions);
        await lab.DeployAsync<Ungated>(3);
        Assert.Equal([2, 2, 2], lab.Versions);
        await lab.DeployAsync<Next>(1, 2, 3);
        Assert.Empty(lab.Faults);
    });

    [Fact]
    public void One_slow_survey_does_not_end_the_comparisons() => ClassLab.Run<First>(
        async lab =>
        {
            await lab.Client<First>().CallAsync(c => c.Add(new First.Job(5)));
            await lab.RestAsync();
            Assert.False(lab.Cluster.Leader.StateMachine.State.Class.Object.HasChanged);
        },
        lab => lab.Serving = new() { RunOnWorker = job => ClassLab.AfterAsync(lab.Rig, Rig.Ms(5000), job) });

    [Fact]
    public void A_field_that_differs_is_named_with_the_servers() => ClassLab.Run<First>(async lab =>
    {
        await lab.DeployAsync<OtherState>(2);
        await lab.LeadAsync(1);
        await lab.Client<First>().CallAsync(c => c.Add(new First.Job(5)));
        await lab.RestAsync();
        Assert.Contains(
            "node 2 differs from node 1 in the field Jobs", Assert.Single(lab.Faults), StringComparison.Ordinal);
    });

    [ClassVersion(1)]
    private class First
    {
        protected List<Job> Jobs { get; } = [];

        public virtual Job Add(Job job)
        {
            Jobs.Add(job);
            return job;
        }

        public sealed record Job(int Size);
    }

    [ClassVersion(2)]
    private sealed class Ungated : OtherResult;

    [ClassVersion(2)]
    private sealed class Next : First;

    [ClassVersion(2, OldestVersion = 2)]
    private sealed class CleanedUp : First;

    private class OtherResult : First
    {
        public override Job Add(Job job) => new(base.Add(job).Size * 2);
    }

    private sealed class OtherState : First
    {
        public override Job Add(Job job) => base.Add(base.Add(job));
    }

    [ClassVersion(2)]
    private sealed class Second
    {
        [StoredAs("Jobs")]
        private readonly List<Job> _waiting = [];
        private int _added;

        public Job Add(Job job, int copies = 1)
        {
            _added += copies;
            _waiting.Add(Replicated.Version >= 2 ? job with { Length = job.Length + 1 } : job);
            return _waiting[^1];
        }

        public void Clear() => _waiting.Clear();

        [Query]
        public (int Work, int Added) Totals() => (_waiting.Sum(job => job.Length * job.Weight), _added);

        public sealed record Job([StoredAs("Size")] int Length, int Weight = 1);
    }

    private class Unversioned
    {
        protected SortedDictionary<string, Kind> Kinds { get; init; } = [];

        public Kind[] Set(string name, Kind kind)
        {
            Kinds[name] = kind;
            return [.. Kinds.Values];
        }
    }

    [ClassVersion(1)]
    private sealed class Declared : Unversioned
    {
        public Declared() => Kinds = new(StringComparer.Ordinal);
    }

    [ClassVersion(2)]
    private sealed class Counted : Unversioned
    {
        public Counted() => Kinds = new(StringComparer.Ordinal);

        public int Count { get; set; }
    }
}
