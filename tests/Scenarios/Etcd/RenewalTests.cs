using RaftKv.Etcd;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Scenarios.Etcd.Users;
using RaftKv.Scheduling;
using RaftKv.Sim.Cluster;
using Xunit;

namespace RaftKv.Scenarios.Etcd;

/// <summary>The renewals of a member's clients share entries of the log.</summary>
public sealed class RenewalTests
{
    [Fact]
    public void Renewals_in_a_row_take_no_longer_than_puts() =>
        Run(RecordedFormat.Newest, async (rig, _, member) =>
        {
            await member.AskAsync<LeaseGrantResponse>(new LeaseGrantRequest { ID = 1, TTL = 500 });
            var began = rig.Now;
            for (var puts = 0; puts < 20; puts++)
                await member.PutAsync("key");
            var deadline = rig.Now + (2 * (rig.Now - began));

            for (var renewals = 0; renewals < 20; renewals++)
            {
                var call = Renew(member, 1);
                call.EndRequests();
                await call.End;
                Assert.Equal(500, TtlOf(call));
            }

            Assert.InRange(rig.Now, began, deadline);
        });

    [Theory]
    [InlineData(RecordedFormat.OfCheckedRecords, 1)]
    [InlineData(RecordedFormat.First, 4)]
    public void Renewals_that_arrive_together_share_an_entry(int format, int entries) =>
        Run(format, async (rig, cluster, member) =>
        {
            foreach (var (id, seconds) in new[] { (2, 600), (-3, 700) })
                await member.AskAsync<LeaseGrantResponse>(new LeaseGrantRequest { ID = id, TTL = seconds });
            var before = cluster.Leader.Replica.Raft.LastIndex;

            LabCall[] calls = [Renew(member, 2), Renew(member, -3), Renew(member, 4), Renew(member, 2)];

            await rig.SleepAsync(Rig.Moment);
            Assert.Equal([600, 700, 0, 600], calls.Select(TtlOf));
            Assert.Equal(entries, cluster.Leader.Replica.Raft.LastIndex - before);
            // The followers learn of a renewal's commit with the next heartbeat.
            await rig.SleepAsync(cluster.Leader.Replica.Raft.Options.HeartbeatInterval + Rig.Moment);
            Assert.Single(cluster.Servers.Select(server => server.StateMachine.StateHash).Distinct());
        });

    [Fact]
    public void A_full_entry_is_followed_by_another_and_no_renewal_is_answered_before_its_commit() =>
        Run(RecordedFormat.Newest, async (rig, cluster, member) =>
        {
            await member.AskAsync<LeaseGrantResponse>(new LeaseGrantRequest { ID = 1, TTL = 500 });
            var before = cluster.Leader.Replica.Raft.LastIndex;
            rig.Host.DiskFaults.FlushesHangUntilTicks = (rig.Now + (Rig.Moment / 4)).Ticks;

            LabCall[] calls = [.. Enumerable.Range(0, 1 + 256).Select(_ => Renew(member, 1))];

            await rig.SleepAsync(Rig.Moment / 5);
            Assert.Equal(2, cluster.Leader.Replica.Raft.LastIndex - before);
            Assert.All(calls, call => Assert.Empty(call.Responses));
            await rig.SleepAsync(Rig.Moment / 5);
            Assert.All(calls, call => Assert.Equal(500, TtlOf(call)));
        });

    [Fact]
    public void Late_answers_share_one_more_entry_and_that_one_causes_no_other() =>
        Run(RecordedFormat.Newest, async (rig, cluster, member) =>
        {
            for (var id = 1; id <= 3; id++)
                await member.AskAsync<LeaseGrantResponse>(new LeaseGrantRequest { ID = id, TTL = 500 });
            var entries = 0;
            cluster.Leader.StateMachine.Applied +=
                (_, command, _) => entries += command.Operation == KvOperation.KeepLease ? 1 : 0;
            rig.Host.DiskFaults.LeastFlushTime = Rig.Ms(600);

            LabCall[] calls = [Renew(member, 1), Renew(member, 2), Renew(member, 3), Renew(member, 404)];

            await rig.UntilAsync(() => calls.All(call => call.Responses.Count > 0), Rig.Ms(5_000));
            Assert.Equal([500, 500, 500, 0], calls.Select(TtlOf));
            Assert.Equal(1, entries);
            await rig.SleepAsync(Rig.Ms(10_000));
            Assert.Equal(2, entries);
        });

    /// <summary>The members of a lab share one disk, and would wait for each other's flushes.</summary>
    [Fact]
    public void On_a_slow_disk_each_call_in_a_row_waits_for_one_flush() =>
        Rig.Run(async rig =>
        {
            var cluster = new LabCluster(rig, 1) { Etcd = EtcdLimits.Default };
            await cluster.StartAsync();
            var member = cluster.EtcdOf(cluster.Leader);
            await member.PutAsync("key");
            await rig.SleepAsync(Rig.Moment);
            rig.Host.DiskFaults.LeastFlushTime = Rig.Ms(600);

            for (var id = 1; id <= 4; id++)
                await TakesOneFlush(member.AskAsync<LeaseGrantResponse>(new LeaseGrantRequest { ID = id, TTL = 60 }));
            for (var id = 1; id <= 4; id++)
            {
                var renewal = Renew(member, id);
                renewal.EndRequests();
                await TakesOneFlush(renewal.End);
            }

            await TakesOneFlush(member.PutAsync("key"));

            async Task TakesOneFlush(Task call)
            {
                var began = rig.Now;
                await call;
                Assert.InRange(rig.Now - began, Rig.Ms(600), Rig.Ms(900));
                // The answer and the next call cross a network.
                await rig.SleepAsync(Rig.Ms(5));
            }
        });

    /// <summary>The client counts from its answer, and renews a second before the end.</summary>
    [Theory]
    [InlineData(3, 2_500, 100)]
    [InlineData(5, 4_700, 100)]
    [InlineData(10, 2_000, 1_100)]
    public void A_late_answer_is_followed_by_a_renewal_before_the_lease_ends(int seconds, int stallMs, int withinMs) =>
        Run(RecordedFormat.Newest, async (rig, cluster, member) =>
        {
            await member.AskAsync<LeaseGrantResponse>(new LeaseGrantRequest { ID = 1, TTL = seconds });
            var store = cluster.Leader.StateMachine;
            var firstEnd = store.NextLeaseDueMs;
            rig.Host.DiskFaults.FlushesHangUntilTicks = (rig.Now + Rig.Ms(stallMs)).Ticks;
            var renewal = Renew(member, 1);
            renewal.EndRequests();
            await renewal.End;

            await rig.SleepAsync(Rig.Ms(withinMs));
            Assert.InRange(store.NextLeaseDueMs - firstEnd, stallMs, stallMs + withinMs);
        });

    [Fact]
    public void A_lease_that_is_revoked_behind_a_late_renewal_stays_revoked() =>
        Run(RecordedFormat.Newest, async (rig, cluster, member) =>
        {
            await member.AskAsync<LeaseGrantResponse>(new LeaseGrantRequest { ID = 1, TTL = 500 });
            rig.Host.DiskFaults.FlushesHangUntilTicks = (rig.Now + Rig.Ms(600)).Ticks;
            var renewal = Renew(member, 1);
            await rig.SleepAsync(Rig.Ms(100));

            await member.AskAsync<LeaseRevokeResponse>(new LeaseRevokeRequest { ID = 1 });

            await rig.SleepAsync(Rig.Ms(1_000));
            Assert.Equal(500, TtlOf(renewal));
            Assert.All(cluster.Servers, server => Assert.False(server.StateMachine.State.Leases.Contains(1)));
        });

    [Fact]
    public void The_renewal_of_a_user_enters_the_log_without_waiting_for_earlier_entries() => UsersLab.Run(async lab =>
    {
        await lab.AddUserAsync("eve", UsersLab.Owns("a"));
        await lab.AsRootAsync(new LeaseGrantRequest { ID = 1, TTL = 500 });
        // A read barrier waits until the put is applied.
        lab.Server.Replica.HoldEntries(() => false);
        lab.Begin(new PutRequest { Key = UsersLab.Bytes("b") }, "root");
        await lab.Rig.SleepAsync(Rig.Ms(20));
        var before = lab.Server.Replica.Raft.LastIndex;

        lab.Begin(new LeaseKeepAliveRequest { ID = 1 }, "eve");

        await lab.Rig.SleepAsync(Rig.Ms(20));
        Assert.Equal(1, lab.Server.Replica.Raft.LastIndex - before);
    });

    [Fact]
    public void Streams_that_do_not_read_hold_a_bounded_part_of_the_memory_and_delay_no_other() => MeteredMember.Run(
        async member =>
        {
            await member.CallAsync(new LeaseGrantRequest { ID = 1, TTL = 500 });
            var request = new LeaseKeepAliveRequest { ID = 1 };
            var stalled = Enumerable.Range(0, 50)
                .Select(_ => new LabCall(member.Services, request, login: null, isStalled: true)).ToList();
            foreach (var call in stalled)
                Enumerable.Repeat(request, 199).ToList().ForEach(call.Send);
            await member.Rig.SleepAsync(Rig.Moment);

            var memory = member.Services.Memory;
            Assert.InRange(memory.BytesOf(MemoryUse.Requests), 1, memory.LimitBytes / 10);
            Assert.InRange(stalled.Sum(call => call.Responses.Count), 50, 1_000);
            Assert.Equal(500, TtlOf(await member.CallAsync(request)));

            stalled.ForEach(call => call.Resume());
            await member.Rig.SleepAsync(10 * Rig.Moment);
            Assert.All(stalled, call => Assert.Equal(200, call.Responses.Count));
            Assert.Equal(0, memory.BytesOf(MemoryUse.Requests));
        },
        new KvOptions { Memory = new MemoryAccount(10_000_000) });

    [Fact]
    public void In_a_full_node_a_stream_gets_only_its_equal_part_of_the_renewals() => MeteredMember.Run(
        async member =>
        {
            await member.CallAsync(new LeaseGrantRequest { ID = 1, TTL = 500 });
            var request = new LeaseKeepAliveRequest { ID = 1 };
            await member.BeginAllAsync(49, _ => request);
            var memory = member.Services.Memory;
            memory.Add(MemoryUse.Connections, memory.FreeBytesForWork(isSmall: false));

            var stalled = new LabCall(member.Services, request, login: null, isStalled: true);
            Enumerable.Repeat(request, 199).ToList().ForEach(stalled.Send);
            await member.Rig.SleepAsync(Rig.Moment);

            Assert.InRange(stalled.Responses.Count, 1, 10);
            Assert.InRange(memory.BytesOf(MemoryUse.Requests), 1, memory.LimitBytes / 500);
        },
        new KvOptions { Memory = new MemoryAccount(10_000_000) });

    [Fact]
    public void A_lease_that_gets_a_forbidden_key_while_it_waits_fails_alone() => UsersLab.Run(async lab =>
    {
        await lab.AddUserAsync("eve", UsersLab.Owns("a"));
        for (var id = 1; id <= 2; id++)
            await lab.AsRootAsync(new LeaseGrantRequest { ID = id, TTL = 500 });
        // The put is in the log before the renewals, and is applied after the check of their permissions.
        lab.Rig.Host.DiskFaults.FlushesHangUntilTicks = (lab.Rig.Now + Rig.Moment).Ticks;
        lab.Begin(new PutRequest { Key = UsersLab.Bytes("b"), Lease = 2 }, "root");
        await lab.Rig.SleepAsync(Rig.Moment / 10);

        var ofRoot = lab.Begin(new LeaseKeepAliveRequest { ID = 2 }, "root");
        var permitted = lab.Begin(new LeaseKeepAliveRequest { ID = 1 }, "eve");
        var forbidden = lab.Begin(new LeaseKeepAliveRequest { ID = 2 }, "eve");

        await lab.Rig.SleepAsync(2 * Rig.Moment);
        Assert.Equal([500, 500], [TtlOf(ofRoot), TtlOf(permitted)]);
        Assert.Empty(forbidden.Responses);
        Assert.Equal(GrpcStatus.PermissionDenied, (await forbidden.End)?.Status);
    });

    [Fact]
    public void A_Clerk_cannot_send_a_shared_renewal() =>
        Run(RecordedFormat.Newest, async (_, cluster, _) =>
        {
            var request = KvRequest.RenewLease(1) with { FurtherLeases = [2] };

            Assert.Equal(KvStatus.Rejected, (await cluster.Leader.ExecuteAsync(LabCluster.Command(request))).Status);
        });

    [Fact]
    public void A_fleet_shares_few_entries_and_none_of_it_waits_long() => RunFleet(async (rig, cluster, fleet) =>
    {
        var before = cluster.Leader.Replica.Raft.LastIndex;

        for (var next = 0; next < fleet.Length; next++)
        {
            fleet[next].Send(new LeaseKeepAliveRequest { ID = 1 });
            await rig.SleepAsync(Rig.Ms(5));
            Assert.All(fleet[..Math.Max(0, next - 12)], call => Assert.Equal(2, call.Responses.Count));
        }

        // Those that show that there are many go alone.
        Assert.InRange(cluster.Leader.Replica.Raft.LastIndex - before, 10, 20);
    });

    [Theory]
    [InlineData("in a row", false)]
    [InlineData("near its end", false)]
    [InlineData("beside one near its end", false)]
    [InlineData("the first", false)]
    [InlineData("alone", false)]
    [InlineData("as the fleet", true)]
    public void A_renewal_beside_a_fleet_waits_only_if_it_is_in_no_hurry(string kind, bool waits) =>
        RunFleet(async (rig, cluster, fleet) =>
        {
            var member = cluster.EtcdOf(cluster.Follower);
            var ttl = kind.EndsWith("near its end", StringComparison.Ordinal) ? 2 : 60;
            await member.AskAsync<LeaseGrantResponse>(new LeaseGrantRequest { ID = 2, TTL = ttl });
            var call = fleet[^1];
            foreach (var other in kind == "in a row" ? fleet[^20..] : fleet[..20])
                other.Send(new LeaseKeepAliveRequest { ID = 1 });
            await rig.SleepAsync(Rig.Moment * (kind == "alone" ? 10 : 1));
            var answers = kind == "the first" ? 0 : call.Responses.Count;

            if (kind == "the first")
                call = Renew(member, 1);
            else
                call.Send(new LeaseKeepAliveRequest { ID = kind == "near its end" ? 2 : 1 });

            await rig.SleepAsync(Rig.Ms(25));
            Assert.Equal(waits ? answers : answers + 1, call.Responses.Count);
        });

    /// <summary>Runs a test with 100 connections that have renewed the lease 1 a second ago.</summary>
    private static void RunFleet(Func<Rig, LabCluster, LabCall[], Task> test) =>
        Run(RecordedFormat.Newest, async (rig, cluster, member) =>
        {
            await member.AskAsync<LeaseGrantResponse>(new LeaseGrantRequest { ID = 1, TTL = 500 });
            LabCall[] fleet = [.. Enumerable.Range(0, 100).Select(_ => Renew(member, 1))];
            await rig.SleepAsync(10 * Rig.Moment);
            await test(rig, cluster, fleet);
        });

    private static LabCall Renew(EtcdServices member, long id) =>
        new(member, new LeaseKeepAliveRequest { ID = id }, login: null);

    private static long TtlOf(LabCall call) => ((LeaseKeepAliveResponse)Assert.Single(call.Responses)).TTL;

    /// <summary>Runs a test with the services of a follower. The log records this format.</summary>
    private static void Run(int format, Func<Rig, LabCluster, EtcdServices, Task> test) => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 3)
        {
            Etcd = EtcdLimits.Default,
            Configure = options => options with { NewestFormat = format },
        };
        await cluster.StartAsync();
        await test(rig, cluster, cluster.EtcdOf(cluster.Follower));
    });
}
