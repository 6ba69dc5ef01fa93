using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Scenarios.Cluster.Mit;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using RaftKv.Wire;
using Xunit;

namespace RaftKv.Scenarios.Cluster.Scenarios;

/// <summary>Each write takes effect once, even if answers, leaders, snapshots or servers are lost.</summary>
public sealed class ClientScenarios
{
    private static readonly TimeSpan _recovery = 20 * Lab.ElectionTimeout;

    [Fact]
    public void Append_exactly_once_under_reply_loss() => KvLab.Run(3, lab =>
    {
        lab.Network.Intercept((in Transmission sent) =>
            LabNetwork.KindOf(sent) == FrameKind.Response && lab.Random(2) == 0 ? RuleAction.Drop : RuleAction.Pass);
        new Appends(lab, clients: 3, each: 20).AwaitOnceEach(TimeSpan.FromSeconds(60));
    });

    [Fact]
    public void Append_exactly_once_under_leader_change() => KvLab.Run(5, lab =>
    {
        lab.Network.IsUnreliable = true;
        var appends = new Appends(lab, clients: 3, each: 50);
        for (var change = 0; change < 5; change++)
        {
            var leader = lab.CheckOneLeader();
            if (change % 2 == 0)
                lab.Network.Disconnect(leader);
            else
                lab.Crash(leader);
            lab.CheckOneLeader();
            if (!lab.IsUp(leader))
                lab.Restart(leader);
            lab.Network.Connect(leader);
        }

        appends.AwaitOnceEach(TimeSpan.FromSeconds(60));
    });

    [Fact]
    public void Append_exactly_once_over_snapshot_and_restart() => KvLab.Run(3, lab =>
    {
        var (append, client) = AppendWithoutAnswer(lab);
        WriteSnapshots(lab);
        lab.RestartAll();
        lab.Reach(client);
        lab.Await("the answer of the append", () => append.IsDone, _recovery);
        Assert.Equal("once", lab.Get(lab.NewClient(), "k"));
    }, WithSnapshots);

    [Fact]
    public void Append_exactly_once_over_a_snapshot_install() => KvLab.Run(3, lab =>
    {
        var lagging = (lab.CheckOneLeader() + 1) % 3;
        lab.Network.Disconnect(lagging);
        var (append, client) = AppendWithoutAnswer(lab);
        WriteSnapshots(lab);
        lab.Network.Connect(lagging);
        lab.Await("an install", () => lab.AppliedBy(lagging) == lab.AppliedBy((lagging + 1) % 3), _recovery);
        // It knows the append only from the snapshot, and must answer the retry.
        for (var server = 0; server < 3; server++)
        {
            if (server != lagging)
                lab.Restart(server);
        }

        lab.Reach(client);
        lab.Await("the answer of the append", () => append.IsDone, _recovery);
        Assert.Equal("once", lab.Get(lab.NewClient(), "k"));
    }, WithSnapshots);

    [Fact]
    public void Two_operations_in_one_session_out_of_order() => KvLab.Run(3, lab =>
    {
        lab.CheckOneLeader();
        var client = lab.NewClient();
        lab.Put(client, "k", "");
        var isFirst = true;
        lab.Network.Intercept((in Transmission sent) =>
        {
            if (sent.From != client.Host.Index || LabNetwork.KindOf(sent) != FrameKind.Request || !isFirst)
                return RuleAction.Pass;
            isFirst = false;
            return RuleAction.DeliverAfter(TimeSpan.FromMilliseconds(100));
        });
        var first = client.Begin(async () => await client.Clerk.AppendAsync("k", "first "));
        var second = client.Begin(async () => await client.Clerk.AppendAsync("k", "second "));
        lab.Await("the second", () => second.IsDone, _recovery);
        Assert.False(first.IsDone);
        lab.Await("the first", () => first.IsDone, _recovery);
        Assert.Equal("second first ", lab.Get(client, "k"));
    });

    [Fact]
    public void Ten_thousand_idle_sessions() => KvLab.RunFirstSeed(3, lab =>
    {
        const int Sessions = 9_990;
        const int AtOnce = 90;
        var first = lab.NewClient();
        lab.Put(first, "k", "first");
        var quiet = TimeOfAPut(lab, first);
        var host = lab.NewClient();
        for (var batch = 0; batch < Sessions / AtOnce; batch++)
        {
            var jobs = Enumerable.Range(0, AtOnce).Select(_ => host.Begin(
                async () => await host.OpenAnother().PutAsync("k", lab.FreshValue()))).ToArray();
            lab.Await("a batch of sessions", () => jobs.All(job => job.IsDone), _recovery);
            // A disposed Clerk closes its session. A crashed one leaves its session behind.
            host.Host.Crash(isPowerLoss: false);
            host.Host.Start();
        }

        Assert.Equal(Sessions + 1, SessionsOf(lab));
        Assert.InRange(TimeOfAPut(lab, first), TimeSpan.Zero, quiet * 10);
        lab.Sleep(Lab.LabElectionTimeout);
        // Each session still has its last result, because its client crashed before acknowledging it.
        Assert.All(lab.Disks, disk => Assert.InRange(
            disk.Volume.Files.Where(file => file.Key.StartsWith("snapshot", StringComparison.Ordinal))
                .Max(file => file.Value.Length), 1, 40 * Sessions));
        lab.RestartAll();
        lab.AwaitOneLeaderOfAll();
        Assert.InRange(TimeOfAPut(lab, first), TimeSpan.Zero, quiet * 10);
        Assert.Equal(Sessions + 1, SessionsOf(lab));
    }, configuration => configuration with
    {
        // Sessions count for more than twice their entries, so a share of the state would never become due.
        Storage = configuration.Storage with { SnapshotEveryEntries = 2000, SnapshotLogPercent = 0 },
    });

    [Fact]
    public void Clients_that_end_leave_no_session_behind() => KvLab.Run(3, lab =>
    {
        var client = lab.NewClient();
        lab.Put(client, "k", "");
        var shortLived = client.Begin(async () =>
        {
            for (var put = 0; put < 20; put++)
            {
                await using var clerk = client.OpenAnother();
                await clerk.PutAsync("k", lab.FreshValue());
            }
        });
        lab.Await("all puts", () => shortLived.IsDone, _recovery);
        Assert.Equal(1, lab.ServerOf(Enumerable.Range(0, 3).Single(lab.Leads))!.StateMachine.SessionCount);
    });

    [Fact]
    public void Session_expiry() => KvLab.Run(3, lab =>
    {
        var (append, client) = AppendWithoutAnswer(lab, isForgotten: true);
        for (var server = 0; server < 3; server++)
            lab.Network.SetLinks(client.Host.Index, server, isUp: false);
        // Sessions expire by the time in the log, so a client must write.
        var other = lab.NewClient();
        lab.Put(other, "other", "");
        var sessions = SessionsOf(lab);
        for (var write = 0; write < 10; write++)
        {
            lab.Sleep(500);
            lab.Put(other, "other", lab.FreshValue());
        }

        // Only the session of the disconnected client expires. The other unused sessions are kept alive.
        Assert.Equal(sessions - 1, SessionsOf(lab));
        lab.RestartAll();
        // The outcome of the append is unknown now. But it is not repeated.
        lab.Reach(client);
        lab.Await("the end of the append", () => append.IsDone, _recovery);
        Assert.Equal("once", lab.Get(other, "k"));
        lab.Put(client, "k", "in a new session");
        Assert.Equal("in a new session", lab.Get(other, "k"));
    }, configuration => configuration with
    {
        Storage = configuration.Storage with { Limits = new KvLimits { SessionTimeout = TimeSpan.FromSeconds(2) } },
    });

    [Fact]
    public void Members_with_different_limits() => KvLab.Run(3, lab =>
    {
        var client = lab.NewClient();
        var writes = 0;
        var refusals = 0;
        for (var leading = 0; leading < 6; leading++)
        {
            lab.Transfer(lab.AwaitOneLeaderOfAll(), leading % 3);
            var leader = lab.AwaitOneLeaderOfAll();
            for (var write = 0; write < 4; write++)
            {
                var append = client.Begin(async () =>
                {
                    try
                    {
                        await client.Clerk.AppendAsync("k", "0123456789");
                        writes++;
                    }
                    catch (KvRejectedException)
                    {
                        Assert.Equal(1, leader);
                        refusals++;
                    }
                });
                lab.Await("an append", () => append.IsDone, _recovery);
            }

            // Some sessions are opened with other limits.
            lab.Put(lab.NewClient(), "other", "");
        }

        Assert.InRange(refusals, 1, 8);
        Assert.Equal(10 * writes, lab.Get(client, "k")!.Length);
        // The checks compare states with equal indexes after every turn. This test makes sure that all servers reach
        // the last index, also from snapshots.
        lab.RestartAll();
        lab.AwaitOneLeaderOfAll();
        lab.Put(client, "other", "");
        lab.Await("equal states", () => Enumerable.Range(0, 3).All(server =>
            lab.AppliedBy(server) == lab.AppliedBy(0) && lab.StateOf(server) == lab.StateOf(0)), _recovery);
    }, configuration => WithSnapshots(
        configuration with { Storage = configuration.Storage with { UnlikeServers = 1 << 2 } }));

    [Fact]
    public void Unknown_outcomes_stay_unknown_in_the_history() => KvLab.Run(3, lab =>
    {
        lab.Put(lab.NewClient(), "k", "old");
        // One request arrives but its answer is lost, the other is delayed. The clients cannot distinguish these cases.
        for (var attempt = 1; attempt <= 2; attempt++)
        {
            var arrives = attempt == 1;
            var client = lab.NewClient();
            lab.Put(client, "session", "open");
            lab.Network.Intercept((in Transmission sent) =>
                (LabNetwork.KindOf(sent) == FrameKind.Response && sent.To == client.Host.Index)
                || (LabNetwork.KindOf(sent) == FrameKind.Request && sent.From == client.Host.Index && !arrives)
                    ? RuleAction.Drop
                    : RuleAction.Pass);
            var put = client.Begin(async () =>
            {
                using var patience = new CancellationTokenSource(TimeSpan.FromSeconds(3), client.Time);
                await Assert.ThrowsAsync<ClerkOutcomeUnknownException>(
                    async () => await client.Clerk.PutAsync("k", $"{arrives}", patience.Token));
            });
            lab.Await("giving up", () => put.IsDone, _recovery);
            Assert.Equal(attempt, lab.UnknownOutcomes);
            Assert.Equal($"{true}", lab.Get(lab.NewClient(), "k"));
        }
    });

    [Fact]
    public void Retries_in_flight_add_no_entries_to_the_log() => KvLab.Run(3, lab =>
    {
        var client = lab.NewClient();
        lab.Put(client, "k", "");
        var leader = Enumerable.Range(0, 3).Single(lab.Leads);
        // Two of three disks hang for the time of ten attempts.
        var outage = 5 * Lab.ElectionTimeout;
        foreach (var disk in lab.Disks.Where((_, server) => server != leader))
            disk.Volume.Faults.HangsUntilTicks = (lab.World.Now + outage).Ticks;
        var before = lab.RaftOf(leader)!.LastIndex;
        var append = client.Begin(async () => await client.Clerk.AppendAsync("k", "once"));
        var get = KvLab.BeginRead(client, "k", new ReadOptions { Consistency = ReadConsistency.Log });
        lab.Sleep(outage);
        Assert.Equal(before + 2, lab.RaftOf(leader)!.LastIndex);
        lab.Await("the answers", () => append.IsDone && get.IsDone, _recovery);
        Assert.Equal("once", lab.Get(client, "k"));
    });

    /// <summary>An append that is applied although its client can neither get the answer nor retry.</summary>
    /// <param name="lab">The lab.</param>
    /// <param name="isForgotten">True if the client never learns the outcome.</param>
    private static (KvJob Append, KvClient Client) AppendWithoutAnswer(KvLab lab, bool isForgotten = false)
    {
        lab.Put(lab.NewClient(), "other", "");
        var client = lab.NewClient();
        var leader = Enumerable.Range(0, 3).Single(lab.Leads);
        lab.Reach(client, leader);
        // This opens the session.
        lab.Put(client, "other", "");
        lab.World.Network.Link(leader, client.Host.Index).IsUp = false;
        var append = client.Begin(async () =>
        {
            var appending = client.Clerk.AppendAsync("k", "once");
            if (isForgotten)
                await Assert.ThrowsAsync<ClerkOutcomeUnknownException>(async () => await appending);
            else
                await appending;
        });
        lab.Sleep(Lab.HeartbeatInterval);
        Assert.Equal("once", lab.Get(lab.NewClient(), "k"));
        lab.World.Network.Link(client.Host.Index, leader).IsUp = false;
        Assert.False(append.IsDone);
        return (append, client);
    }

    private static int SessionsOf(KvLab lab) =>
        Enumerable.Range(0, lab.Servers).Max(server => lab.ServerOf(server)!.StateMachine.SessionCount);

    /// <summary>The median of many measurements.</summary>
    private static TimeSpan TimeOfAPut(KvLab lab, KvClient client)
    {
        var times = new List<TimeSpan>();
        for (var put = 0; put < 21; put++)
        {
            var before = lab.World.Now;
            lab.Put(client, "k", lab.FreshValue());
            times.Add(lab.World.Now - before);
        }

        return times.Order().ElementAt(10);
    }

    private static void WriteSnapshots(KvLab lab)
    {
        var client = lab.NewClient();
        for (var write = 0; write < 30; write++)
            lab.Put(client, "other", lab.FreshValue());
        Assert.All(lab.Connected(), server => Assert.True(lab.RaftOf(server)!.Snapshot.Index.Value > 10));
    }

    private static SeedConfiguration WithSnapshots(SeedConfiguration configuration) =>
        configuration with { Storage = configuration.Storage with { SnapshotEveryEntries = 10, TrailingEntries = 5 } };
}
