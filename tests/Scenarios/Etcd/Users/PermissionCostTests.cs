using RaftKv.Client;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using Xunit;
using static RaftKv.Scenarios.Etcd.Users.UsersLab;

namespace RaftKv.Scenarios.Etcd.Users;

/// <summary>
/// Permissions and large replies cause no long turn. Allocated bytes stand for work here, because they also show a loop
/// that the budget does not count.
/// </summary>
public sealed class PermissionCostTests
{
    private const int Many = 10_000;
    private const long Lease = 1;

    [Theory]
    [InlineData(1, 2_000)]
    [InlineData(2_000, 1)]
    public void Revoked_watches_end_in_several_turns_and_get_no_event(int streams, int watches) => Run(async lab =>
    {
        await lab.AddUserAsync("eve", Owns("a"));
        var calls = await WatchAsync(lab, "eve", streams, watches);
        var mostEnded = MostInOneTurn(lab, () => -lab.Server.Watches.Count);
        // The put comes before most watches are checked.
        lab.Server.Turns.Watches.PostTurn = turn => lab.Rig.World.After(Rig.Moment, () => lab.Rig.Host.Post(turn));

        await lab.AsRootAsync(new AuthUserDeleteRequest { Name = "eve" });
        await lab.Rig.SleepAsync(Rig.Moment * 2.5);
        Assert.InRange(mostEnded(), 1, 500);
        await lab.AsRootAsync(new PutRequest { Key = Bytes("a") });
        await lab.Rig.SleepAsync(Rig.Moment * 100);

        var responses = calls.SelectMany(call => call.Responses).Cast<WatchResponse>().ToList();
        Assert.Empty(responses.SelectMany(response => response.Events));
        Assert.Equal(streams * watches, responses.Count(response => response.Canceled));
    });

    [Fact]
    public void A_change_of_the_users_passes_over_the_watches_of_all_keys() => Run(async lab =>
    {
        var machine = lab.Server.StateMachine;
        var before = AllocatedToShowLastChange();
        for (var watch = 0; watch < Many; watch++)
            lab.Server.Watches.Subscribe(new KvScan().WithoutInternalKeys(), machine.Revision + 1, _ => { });

        await lab.AddUserAsync("eve");

        Assert.Equal(Many, lab.Server.Watches.Count);
        Assert.InRange(AllocatedToShowLastChange(), 0, before + Many);

        long AllocatedToShowLastChange()
        {
            var start = GC.GetAllocatedBytesForCurrentThread();
            machine.ShowChanges!(machine.History.Newest);
            return GC.GetAllocatedBytesForCurrentThread() - start;
        }
    });

    [Fact]
    public void The_keys_of_a_lease_cost_its_renewal_nothing() => Run(async lab =>
    {
        await using var eve = await FillLeaseAsync(lab, Many);
        await RenewAsync();
        var mostBytes = MostInOneTurn(lab, GC.GetAllocatedBytesForCurrentThread);
        var mostWork = MostInOneTurn(lab, () => lab.Server.Turns.Total);

        await RenewAsync();

        Assert.InRange(mostBytes(), 1, 20 * Many);
        Assert.InRange(mostWork(), 1, 100);

        async Task RenewAsync()
        {
            Assert.True((await eve.ExecuteAsync(KvRequest.RenewLease(Lease))).Succeeded);
            var call = lab.Begin(new LeaseKeepAliveRequest { ID = Lease }, "eve");
            call.EndRequests();
            Assert.Null(await call.End);
        }
    });

    [Fact]
    public void A_list_of_leases_is_checked_in_slices_up_to_the_last_lease() => Run(async lab =>
    {
        const int Leases = 2_000;
        await using var eve = await FillLeaseAsync(lab, keys: 1);
        foreach (var ids in Enumerable.Range(2, Leases - 1).Chunk(100))
            await Task.WhenAll(ids.Select(id => lab.AsRootAsync(new LeaseGrantRequest { ID = id, TTL = 3_600 })));
        var mostWork = MostInOneTurn(lab, () => lab.Server.Turns.Total);
        var last = lab.Server.Replica.Raft.LastIndex;

        Assert.Equal(Leases, (await eve.ExecuteAsync(KvRequest.ReadLeases())).Leases!.Count);
        Assert.Null(await lab.Begin(new LeaseLeasesRequest(), "eve").End);

        Assert.InRange(mostWork(), 1, 2 * lab.Server.Turns.SliceWork);
        Assert.InRange(lab.Server.Replica.Raft.LastIndex.Value - last.Value, 0, 10);
        await lab.AsRootAsync(new PutRequest { Key = Bytes("z"), Lease = Leases });
        await Assert.ThrowsAsync<KvRejectedException>(() => eve.ExecuteAsync(KvRequest.ReadLeases()).AsTask());
        Assert.NotNull(await lab.Begin(new LeaseLeasesRequest(), "eve").End);
    });

    [Fact]
    public void Large_replies_to_a_Clerk_are_encoded_in_slices() => Run(async lab =>
    {
        await using var eve = await FillLeaseAsync(lab, Many);
        var range = new KvScan { Prefix = "a" };
        var keys = Enumerable.Range(0, Many).Select(number => (KvKey)KeyOf(number)).ToList();
        var mostWork = MostInOneTurn(lab, () => lab.Server.Turns.Total);
        var before = lab.Server.Turns.Total;

        var lease = await eve.ExecuteAsync(KvRequest.ReadLeases(Lease));
        Assert.InRange(lab.Server.Turns.Total - before, Many, 10 * Many);
        var scan = await eve.ExecuteAsync(KvRequest.Transact(new([], [KvRequest.Scan(range)], [])));
        var revoked = await eve.ExecuteAsync(KvRequest.RevokeLease(Lease));
        var events = await eve.ReadEventsAsync(range, revoked.Revision, TimeSpan.Zero);

        Assert.Equal(keys, lease.Leases![0].Keys);
        Assert.Equal(keys, scan.Results![0].Page!.Items.Select(item => item.Key));
        Assert.Equal(keys, events.Changes.Select(change => change.Previous!.Value.Key));
        Assert.InRange(mostWork(), 1, 3 * lab.Server.Turns.SliceWork);
    });

    private static string KeyOf(int number) => $"a{number:d5}";

    /// <summary>Follows the largest growth of a count in one callback of the loop, from the next one on.</summary>
    private static Func<long> MostInOneTurn(UsersLab lab, Func<long> count)
    {
        long? last = null;
        long most = 0;
        lab.Rig.World.Scheduler.CallbackEnded += _ =>
        {
            var now = count();
            most = Math.Max(most, now - (last ?? now));
            last = now;
        };
        return () => most;
    }

    private static async Task<List<LabCall>> WatchAsync(UsersLab lab, string user, int streams, int watches)
    {
        var watch = new WatchRequest { CreateRequest = new() { Key = Bytes("a") } };
        var calls = Enumerable.Range(0, streams).Select(_ => lab.Begin(watch, user)).ToList();
        for (var more = 1; more < watches; more++)
            calls.ForEach(call => call.Send(watch));
        await lab.Rig.SleepAsync(Rig.Moment);
        Assert.Equal(streams * watches, lab.Server.Watches.Count);
        return calls;
    }

    /// <returns>The Clerk of a user who owns the keys.</returns>
    private static async Task<Clerk> FillLeaseAsync(UsersLab lab, int keys)
    {
        await lab.AddUserAsync("eve", Owns("a", "b"));
        await lab.AsRootAsync(new LeaseGrantRequest { ID = Lease, TTL = 3_600 });
        foreach (var numbers in Enumerable.Range(0, keys).Chunk(100))
        {
            var puts = numbers.Select(number => new PutRequest { Key = Bytes(KeyOf(number)), Lease = Lease });
            var parts = puts.Select(put => new RequestOp { RequestPut = put });
            await lab.AsRootAsync(new TxnRequest { Success = { parts } });
        }

        return await lab.ConnectAsync("eve");
    }
}
