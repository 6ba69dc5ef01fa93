using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Maintenance;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim;
using RaftKv.Sim.Clients;
using RaftKv.Sim.Clients.Etcd;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Faults;
using RaftKv.Sim.Procedures;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using RaftKv.Startup;
using RaftKv.Wire;
using Xunit;

namespace RaftKv.Scenarios.Sim.Seeds;

/// <summary>Rare faults after which a check could blame a correct cluster. Each test asserts its situation.</summary>
public sealed class FaultFalseAlarmTests
{
    private static readonly SeedConfiguration _plain = Schedule.Of(1, Benchmarks.Plain).Configuration;
    private static readonly TimeSpan _timeout = _plain.ElectionTimeout;

    private static readonly SeedConfiguration _calm = _plain with
    {
        Nodes = 3,
        Faults = new() { TimeScale = _timeout, FlushLatency = TimeSpan.FromMilliseconds(1) },
        ClusterFaults = new(),
    };

    private static readonly OperationSettings _locks = new()
    {
        Keys = 3,
        Interval = _timeout,
        Past = 0,
        Watches = 0,
        Leases = 0,
        Locks = 3,
        Administration = 0,
    };

    [Fact]
    public void A_first_start_that_fails_may_wait_for_a_hanging_disk_before_it_exits()
    {
        var (run, cluster) = Clusters.Create(_calm);
        // Such a start removes its unfinished files after an error.
        _ = new AutoStart(run.World, cluster, waitsForAll: false);
        var machine = cluster.Machines[0];
        var disk = machine.Host.DiskFaults;
        disk.NameChanged = change => disk.NextFlushFails |= change.EndsWith(".tmp", StringComparison.Ordinal);
        disk.Reported += () => disk.HangsUntilTicks = (run.World.Now + (_timeout * 4)).Ticks;
        foreach (var host in cluster.Hosts)
            host.Start();
        var process = machine.Host.Platform!.Loop;
        Assert.True(run.World.RunUntil(() => disk.HangsUntilTicks > 0, _timeout * 30));

        run.World.RunFor(_timeout * 3);

        Assert.Null(run.World.Failure);
        Assert.Null(machine.Node);
        Assert.False(process.IsStopped);
        Assert.True(run.World.RunUntil(() => process.IsStopped, _timeout * 2));
    }

    [Fact]
    public void A_start_that_replaces_a_damaged_snapshot_may_miss_an_error_in_it() =>
        Assert.Contains(Enumerable.Range(1, 60), SurvivesReadErrorAfter);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_refusal_is_no_sign_of_a_cluster_once_that_member_says_that_it_is_new(bool isCorrected) =>
        Rig.Run(async rig =>
        {
            var other = LabCluster.OptionsOf(new(new NodeId(1), "host:1", MemberRole.Voter));
            var own = LabCluster.OptionsOf(new(new NodeId(2), "host:2", MemberRole.Voter));
            var evidence = new StartEvidence(rig.World, rig.Platform.Network, _timeout) { Named = [other.Address] };
            var undecided = evidence.Listen(own.Address, _ => { });

            await AskAsync(other with { ClusterId = "default" });
            if (isCorrected)
                await AskAsync(other);
            undecided.Dispose();

            Assert.Equal(isCorrected ? null : "host:1 has refused it", evidence.SignWithin(_timeout * 10));

            async Task AskAsync(KvServerOptions server)
            {
                using var blank = new BlankServer(server.Node, rig.Platform);
                await using var calls = new MemberCalls(rig.Platform with { Network = evidence }, own);
                await calls.AskAsync([other.Address]);
                await rig.SleepAsync(Rig.Moment);
            }
        });

    [Fact]
    public void A_stopped_leader_may_need_a_snapshot_for_entries_that_its_slow_disk_has_lost() =>
        Assert.Contains(Enumerable.Range(1, 30), RestartsSlowLeaderWithSnapshot);

    [Fact]
    public void A_stopped_follower_may_need_a_snapshot_after_a_hand_over_between_the_others()
    {
        var hasRestored = false;
        var scenario = new ClusterScenario(watch: (world, cluster) =>
        {
            var wasDown = false;
            world.Scheduler.CallbackEnded += _ =>
            {
                var isDown = cluster.Machines.Any(machine => machine.Server is null);
                if (isDown && !wasDown && cluster.Leaders.FirstOrDefault() is { Server: { } server } leader)
                    leader.Host.Post(() => server.Replica.TransferAsync());
                wasDown = isDown;
                hasRestored |= cluster.Machines.Any(SendsSnapshot);
            };
        });

        var result = new Schedule(scenario, 1, _calm with { ChecksRollingRestart = true }).Run();

        Assert.Null(result.Property);
        Assert.True(hasRestored);
    }

    [Fact]
    public void A_leader_with_a_full_log_records_no_time_and_refuses_writes_outside_the_log()
    {
        var settings = _calm with { Nodes = 1 };
        var (run, cluster) = Clusters.Create(settings);
        cluster.Configure(options => options with { Storage = options.Storage with { SegmentBytes = 4096 } });
        var workload = new ClerkWorkload(run, cluster, settings);
        Clusters.Start(run, cluster);
        var guest = workload.AddGuest("guest", 100, GroupId.First);
        guest.Run(job => job.ExecuteAsync(KvRequest.GrantLease(TimeSpan.FromSeconds(10))));
        run.World.RunFor(_timeout * 5);
        var machine = cluster.Machines[0];

        machine.Size.FixedBytes = 1;
        machine.Host.Post(() => machine.Server!.Node.Files.Account.RequestRound());
        run.World.RunFor(TimeSpan.FromSeconds(5));
        Task? writing = null;
        guest.Run(job => writing = job.ExecuteAsync(KvRequest.Put("k", "v")));
        run.World.RunFor(_timeout);

        Assert.Null(run.World.Failure);
        Assert.Contains("the disk of node 1", writing?.Exception?.Message);
        Assert.True(machine.Server!.Replica.Disk.IsLogFull);
        Assert.Equal(1, machine.Server.StateMachine.LeaseCount);
    }

    [Theory]
    [InlineData(200, true)]
    [InlineData(60_000, false)]
    public void A_slow_disk_counts_as_a_fault_only_if_the_commits_of_a_crowd_could_outlast_a_session(
        int sessionMs, bool isRepaired)
    {
        var slow = TimeSpan.FromMilliseconds(10);
        var settings = _calm with
        {
            Operations = _locks with { HasCrowdedClerks = true },
            Storage = _calm.Storage with { Limits = new() { SessionTimeout = TimeSpan.FromMilliseconds(sessionMs) } },
            Faults = _calm.Faults with { FlushLatency = slow },
        };
        var (run, cluster) = Clusters.Create(settings);

        new SeedFaults(run, cluster, settings, new ClerkWorkload(run, cluster, settings)).Repair();

        Assert.All(cluster.Hosts, host => Assert.Equal(isRepaired, host.DiskFaults.MeanLatency < slow / 10));
    }

    [Fact]
    public void A_leader_may_send_a_snapshot_while_deleted_data_is_compacted()
    {
        var settings = _calm with
        {
            Sizes = new() { ShrunkBytes = 500 },
            Raft = _calm.Raft with { MaxAppendBytes = 1, MaxInflightAppends = 1 },
        };
        var (run, cluster) = Clusters.Create(settings);
        Clusters.Start(run, cluster);
        var slow = cluster.Hosts[^1];
        var links = cluster.Hosts.SkipLast(1).Select(other => run.World.Network.Link(other.Index, slow.Index)).ToList();
        links.ForEach(link => link.ExtraLatency = _timeout / 50);
        // Each value then makes a snapshot due, so the slow follower needs one.
        cluster.Configure(options => options with { Replica = options.Replica with { SnapshotEveryBytes = 10_000 } });
        cluster.Configure(options => options.Address != slow.Name ? options : options with
        {
            Replica = options.Replica with { Raft = options.Replica.Raft with { ElectionPriority = 0 } },
        });
        var hasSentSnapshot = false;
        run.World.Scheduler.CallbackEnded += _ =>
        {
            var isSending = cluster.Leaders.Any(one => one.Server!.Replica.Raft.OldestSnapshotInTransfer is not null);
            if (hasSentSnapshot || !isSending)
                return;
            hasSentSnapshot = true;
            links.ForEach(link => link.ExtraLatency = _timeout / 2);
        };

        new ShrinkCheck(run.World, cluster, settings).Run();

        Assert.Null(run.World.Failure);
        Assert.True(hasSentSnapshot);
    }

    [Fact]
    public void A_server_in_the_middle_of_an_entry_may_still_have_the_old_roles()
    {
        var (run, cluster) = Clusters.Create(_calm);
        var users = UserSetup.Begin(run.World, cluster, _locks);
        var exchanges = new RoleExchanges(run.World, cluster, users, _timeout);
        Clusters.Start(run, cluster);
        var leader = cluster.Leaders.Single();
        var follower = cluster.Machines.First(machine => machine != leader);
        var store = follower.Server!.StateMachine;
        var loop = (SimLoop)follower.Host.Platform!.Loop;
        var share = new StalledShare(loop, store.Turns.Applying, store.Turns.SliceWork);
        var showChanges = store.ShowChanges;
        var postTurn = share.Share.PostTurn;
        share.Share.PostTurn = turn => postTurn(() => share.Run(turn));
        // The next write pauses when it has its revision.
        store.ShowChanges = unseen =>
        {
            store.ShowChanges = showChanges;
            share.Stall();
            return unseen;
        };

        exchanges.BeginExchange();
        run.World.RunFor(_timeout * 3);

        Assert.Equal(leader.Server!.StateMachine.Revision, store.Revision);
        Assert.True(follower.Server.Replica.Applied < leader.Server.Replica.Applied);
        Assert.Null(users.Settled);
        share.EndAll();
        run.World.RunFor(_timeout);
        Assert.Null(run.World.Failure);
        Assert.NotNull(users.Settled);
    }

    [Fact]
    public void The_operator_starts_a_stopped_learner_that_holds_back_a_version()
    {
        var settings = _calm with
        {
            HostsClass = true,
            Class = new() { FirstRelease = 1 },
            Operator = new()
            {
                Procedures = 0,
                FirstProtocol = ProtocolVersions.Supported.Newest,
                CommandFaultPercent = 0,
            },
        };
        var (run, cluster) = Clusters.Create(settings);
        var workload = new ClassWorkload(run, cluster, settings, RaftKv.Sim.Clients.Ledger.Test);
        var site = new Site(run.World, cluster, settings, workload, new SeedFaults(run, cluster, settings, workload));
        Clusters.Start(run, cluster);
        new OperatorProcedures(site).Run();
        workload.Start();
        run.World.RunFor(_timeout * 10);
        var learner = site.Cluster.Nodes[^1];
        new MemberProcedures(site).ChangeVote(learner, MemberChangeKind.Demote);
        learner.Host.Crash(isPowerLoss: false);
        site.Troubles.OfLearner = learner.Host.StartIfDown;
        Assert.True(workload.Servers.DeployNext());
        site.Cluster.Nodes.ForEach(voter => site.Serve(voter));
        run.World.RunFor(_timeout * 20);
        Assert.Equal(1, VersionInForce());

        new RestartProcedures(site).Deploy();

        Assert.Null(run.World.Failure);
        Assert.True(learner.Host.IsRunning);

        int VersionInForce() => site.Cluster.Nodes[0].Server!.StateMachine.State.Class.Version.Number;
    }

    [Fact]
    public void An_interrupted_salvage_moves_the_revision_once()
    {
        var settings = _calm with
        {
            Nodes = 1,
            Etcd = new() { Limits = new(), Mix = new() { Puts = 1 }, Window = 1 },
            Operator = new()
            {
                Procedures = 0,
                FirstProtocol = ProtocolVersions.Supported.Newest,
                CommandFaultPercent = 0,
            },
        };
        var (run, cluster) = Clusters.Create(settings);
        var workload = new EtcdWorkload(run, cluster, settings);
        var site = new Site(run.World, cluster, settings, workload, new SeedFaults(run, cluster, settings, workload));
        Clusters.Start(run, cluster);
        new OperatorProcedures(site).Run();
        workload.Start();
        run.World.RunFor(_timeout * 10);
        var node = site.Cluster.Nodes.Single();
        var disk = node.Host.DiskFaults;
        disk.NameChanged = CrashAfterSnapshot;

        new SalvageProcedures(site, new BackupProcedures(site)).Salvage();
        site.Settle();
        run.World.RunFor(_timeout);

        Assert.Null(run.World.Failure);
        Assert.Equal(1, node.Server!.StateMachine.Revision / StoreBackup.UsualRevisionBump);

        void CrashAfterSnapshot(string change)
        {
            var isNewSnapshot = change.StartsWith("renamed", StringComparison.Ordinal)
                && change.Contains("snapshot", StringComparison.Ordinal);
            if (!isNewSnapshot || node.Node is not null)
                return;
            disk.NameChanged = null;
            run.World.After(TimeSpan.Zero, () =>
            {
                node.Host.Crash(isPowerLoss: false);
                node.Host.Start();
            });
        }
    }

    [Fact]
    public void The_operator_pauses_clients_that_write_more_than_the_window_to_a_far_learner_carries()
    {
        var latency = _timeout / 2;
        var site = FoundWithClerks(_calm with
        {
            Raft = _calm.Raft with { MaxInflightBytes = 1, MaxAppendBytes = 1 },
            ClusterFaults = new() { FarLatency = latency },
        });
        var (world, members) = (site.World, new MemberProcedures(site));
        var learner = site.Cluster.Nodes.First(node => node != site.Cluster.LeaderOf(0)?.Machine);
        members.ChangeVote(learner, MemberChangeKind.Demote);
        foreach (var voter in site.Cluster.Nodes)
            world.Network.Link(voter.Host.Index, learner.Host.Index).ExtraLatency = latency;
        Assert.True(world.RunUntil(() => !learner.Server!.Replica.Condition.IsCurrent, _timeout * 30));

        members.ChangeVote(learner, MemberChangeKind.Promote);

        Assert.Null(world.Failure);
        Assert.Contains(learner, site.Cluster.Nodes);
    }

    [Fact]
    public void Two_restores_of_one_snapshot_on_the_same_members_may_have_one_fingerprint()
    {
        var site = FoundWithClerks(_calm);
        var backups = new BackupProcedures(site);
        backups.Insist();
        Machine[] nodes = [.. site.Cluster.Nodes];
        var (fingerprints, isRepeated) = (new HashSet<ulong>(), false);

        // The operator keeps the ids in about half of the restores.
        for (var restores = 0; restores < 20 && !isRepeated; restores++)
        {
            var copy = backups.Saved[0] with { Bytes = [.. backups.Saved[0].Bytes] };
            var mapVersion = Succession.StopAll(site, backups);
            new RestoreProcedures(site, backups).RestoreOn(nodes, copy, bump: null, mapVersion, lost: []);
            site.Settle();
            isRepeated = !fingerprints.Add(site.Cluster.Founding);
        }

        Assert.True(isRepeated);
        site.Retired.RemoveAll(retired => retired.Cluster.Founding != site.Cluster.Founding);
        for (var meetings = 0; meetings < 12; meetings++)
            new StrangerProcedures(site, backups, new DamageProcedures(site)).Meet();
        site.Settle();
        Assert.Null(site.World.Failure);
    }

    /// <summary>Returns the site of a cluster whose Clerks work, and whose operator does nothing by itself.</summary>
    private static Site FoundWithClerks(SeedConfiguration settings)
    {
        settings = settings with
        {
            Faults = settings.Faults with { Duration = _timeout * 1000 },
            Operator = new()
            {
                Procedures = 0,
                FirstProtocol = ProtocolVersions.Supported.Newest,
                CommandFaultPercent = 0,
            },
        };
        var (run, cluster) = Clusters.Create(settings);
        var workload = new ClerkWorkload(run, cluster, settings);
        var site = new Site(run.World, cluster, settings, workload, new SeedFaults(run, cluster, settings, workload));
        Clusters.Start(run, cluster);
        new OperatorProcedures(site).Run();
        workload.Start();
        run.World.RunFor(_timeout * 10);
        return site;
    }

    private static bool SendsSnapshot(Machine machine) => machine.Server?.Replica.Raft is { Role: Role.Leader } raft
        && raft.Followers.Any(each => each.State == ReplicationState.Snapshot);

    /// <summary>Runs the rolling restart with leaders that flush far more slowly than their followers.</summary>
    private static bool RestartsSlowLeaderWithSnapshot(int seed)
    {
        var hasRestored = false;
        var scenario = new ClusterScenario(watch: (world, cluster) =>
        {
            world.Scheduler.CallbackEnded += _ =>
            {
                foreach (var machine in cluster.Machines)
                {
                    var leads = machine.Server?.Replica.Raft.Role == Role.Leader;
                    machine.Host.DiskFaults.LeastFlushTime = leads ? _timeout / 4 : TimeSpan.Zero;
                    hasRestored |= SendsSnapshot(machine);
                }
            };
        });

        var result = new Schedule(scenario, (ulong)seed, _calm with { ChecksRollingRestart = true }).Run();

        Assert.Null(result.Property);
        return hasRestored;
    }

    /// <summary>Starts a member with a damaged snapshot, and fails the first read after some operations.</summary>
    private static bool SurvivesReadErrorAfter(int operations)
    {
        var (run, cluster) = Clusters.Create(_calm);
        cluster.Configure(options => options with { Storage = options.Storage with { SnapshotChunkBytes = 64 } });
        foreach (var host in cluster.Hosts)
            host.Start();
        Assert.True(run.World.RunUntil(cluster.IsSettled, _timeout * 30));
        var machine = cluster.Machines[0];
        machine.Host.Post(() => machine.Server!.Replica.Snapshots.TakeNow());
        run.World.RunFor(_timeout);
        machine.Host.Crash(isPowerLoss: false);
        var snapshot = machine.Disk.Volume.Files.Values.Single(
            file => file.Name.StartsWith("snapshot-", StringComparison.Ordinal));
        snapshot.FlipBit(100, 0);
        cluster.Current.NoteDamage(machine);
        var disk = machine.Host.DiskFaults;
        var hasFailed = false;
        disk.Operated += () => disk.NextReadFails |= --operations == 0;
        disk.Reported += () => hasFailed = true;

        machine.Host.Start();
        var process = machine.Host.Platform!.Loop;
        run.World.RunFor(_timeout * 20);

        Assert.Null(run.World.Failure);
        return hasFailed && !process.IsStopped && machine.Node is not null;
    }
}
