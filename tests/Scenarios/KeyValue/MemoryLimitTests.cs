using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Scheduling;
using RaftKv.Server;
using Xunit;
using static RaftKv.CoreRigs.KvCommands;
using static RaftKv.Rigs.LabSession;

namespace RaftKv.Scenarios.KeyValue;

/// <summary>Servers without a quota, whose memory is limited.</summary>
public sealed class MemoryLimitTests
{
    private const long Limit = 2_000_000;

    private static readonly long _storeShare = new MemoryPolicy(Limit).StoreBytes;

    [Fact]
    public void Values_and_history_beyond_the_memory_move_to_the_disk() => Run([WithMemory(Limit)], async store =>
    {
        for (var round = 0; round < 100; round++)
        {
            Assert.Equal(KvStatus.Ok, (await store.ExecuteAsync(Puts($"{round % 50}/", 10, 8_000))).Status);
            Assert.InRange(Enum.GetValues<MemoryUse>().Sum(store.Leader.Node.Memory.BytesOf), 0, Limit * 0.6);
        }

        Assert.InRange(store.Leader.StateMachine.StateBytes, 4 * Limit, long.MaxValue);
        Assert.Equal(new byte[8_000], store.Leader.StateMachine.Read("0/0")!.Value.ToArray());
    });

    [Theory]
    [InlineData(true, KvReason.NoSpace)]
    [InlineData(false, KvReason.StoreFull)]
    public void Short_values_are_refused_until_keys_are_deleted(bool historyCounts, KvReason reason) =>
        Run([WithMemory(Limit, historyCounts)], async store =>
        {
            var refusal = (await FillAsync(store)).Refusal!;
            Assert.Equal((reason, KvResource.Memory, 1), (refusal.Reason, refusal.Resource, refusal.Node));
            // The spare room of the history's open block, for bytes and for their index, does not grow with the store.
            var spare = 2 * Sizes.Default.HistoryBlockBytes;
            Assert.InRange(StoreBytes(store.Leader), _storeShare * 0.8, _storeShare + spare);

            var deletion = await store.ExecuteAsync(KvRequest.DeleteRange(new KvScan()));
            await store.ExecuteAsync(KvRequest.Compact(deletion.Revision));
            foreach (var alarm in store.Leader.StateMachine.Alarms.Raised)
                await store.ExecuteAsync(alarm.ToRequest(isRaised: false));

            Assert.Equal(KvStatus.Ok, (await store.ExecuteAsync(Puts("new/", 100, 100))).Status);
        });

    [Fact]
    public void A_value_that_a_session_remembers_raises_no_alarm_in_a_nearly_full_store() =>
        Run([WithMemory(Limit, historyCounts: true)], async store =>
        {
            await store.ExecuteAsync(KvRequest.Put("long", new byte[100_000]));
            for (var round = 0; round < 1_000 && store.Leader.Memory.FreeBytes > 60_000; round++)
                await store.ExecuteAsync(Puts($"{round}/", 50, 100));

            var swap = await store.ExecuteAsync(KvRequest.CompareAndSwap("long", "other", "new"));
            var put = await store.ExecuteAsync(KvRequest.Put("key", "value"));

            Assert.Equal(100_000, swap.Value?.Length);
            Assert.Equal(KvStatus.Ok, put.Status);
            Assert.Empty(store.Leader.StateMachine.Alarms.Raised);
        });

    [Fact]
    public void New_keys_do_not_take_the_place_of_remembered_results_again_and_again() =>
        Run([WithMemory(Limit, historyCounts: false)], async store =>
        {
            await store.ExecuteAsync(Puts("old/", 100, 0));
            await FillAsync(store);

            for (var round = 0; round < 300; round++)
            {
                // The session remembers 100 results, until the next request acknowledges them.
                Assert.Equal(KvStatus.Ok, (await store.ExecuteAsync(Puts("old/", 100, 0))).Status);
                await store.ExecuteAsync(Puts($"new{round}/", 10, 100));
            }

            Assert.InRange(store.State.Memory.EntriesBytes, 0, _storeShare);
        });

    [Theory]
    [InlineData("delete")]
    [InlineData("delete range")]
    [InlineData("overwrite")]
    [InlineData("delete before")]
    public void New_keys_do_not_take_the_place_of_long_values(string how) =>
        Run([WithMemory(Limit, historyCounts: false)], async store =>
        {
            for (var round = 0; round < 30; round++)
                await store.ExecuteAsync(Puts($"long{round}/", 1, 80_000));
            await FillAsync(store);

            for (var round = 0; round < 30; round++)
            {
                var key = $"long{round}/0";
                var puts = Puts($"new{round}/", 100, 100);
                var removal = how switch
                {
                    "delete range" => KvRequest.DeleteRange(KvScan.Of(key)),
                    "overwrite" => KvRequest.Put(key, "short"),
                    _ => KvRequest.Delete(key),
                };
                var earlier = how == "delete before" ? store.ExecuteAsync(removal) : Task.FromResult(default(KvResult));
                var request = how == "delete before" ? puts : KvRequest.Transact(new([], [removal, puts], []));
                await Task.WhenAll(earlier, store.ExecuteAsync(request));
            }

            Assert.InRange(store.State.Memory.EntriesBytes, 0, _storeShare);
        });

    [Fact]
    public void A_long_value_can_be_shortened_or_deleted_when_the_memory_is_full() =>
        Run([WithMemory(Limit, historyCounts: false)], async store =>
        {
            await store.ExecuteAsync(Puts("long/", 2, 80_000));
            await FillAsync(store);
            KvRequest[] parts = [KvRequest.Delete("long/0"), KvRequest.Put("long/1", "short"), Puts("0/", 50, 100)];

            var result = await store.ExecuteAsync(KvRequest.Transact(new([], parts, [])));

            Assert.Equal(KvStatus.Ok, result.Status);
        });

    [Fact]
    public void The_status_says_that_a_larger_quota_does_not_help_when_the_memory_is_full() =>
        Run([WithMemory(Limit, historyCounts: false)], async store =>
        {
            var blank = ServerStatus.Blank(new NodeId(1)) with { Role = Role.Leader };
            Assert.Empty(store.Leader.Replica.Owner.CompleteStatus(blank).Warnings);

            await FillAsync(store);

            var status = store.Leader.Replica.Owner.CompleteStatus(blank);
            Assert.True(status.IsShortOfMemory);
            var warning = Assert.Single(status.Warnings);
            Assert.Matches(@"fill (8\d|9\d|100) % .* that node 1 has .* more memory", warning);
        });

    [Theory]
    [InlineData(100, 0)]
    [InlineData(20, 900)]
    public void Concurrent_writes_fit_into_the_memory(int keys, int bytes) => Run([WithMemory(Limit)], async store =>
    {
        var writes = Enumerable.Range(0, 100)
            .Select(round => store.ExecuteAsync(Puts($"{round}/", keys, bytes), firstUnacknowledged: 1));
        var results = await Task.WhenAll([.. writes]);

        Assert.Contains(results, result => result.Status == KvStatus.Ok);
        // The cost of a write leaves out the result that its session remembers.
        Assert.InRange(StoreBytes(store.Leader) - store.State.Sessions.MemoryBytes, 0, _storeShare);
    });

    [Theory]
    [InlineData(Limit, false, true)]
    [InlineData(Limit, true, false)]
    [InlineData(0, false, false)]
    public void The_smallest_member_decides_unless_it_is_absent_or_names_no_limit(
        long limit, bool isAbsent, bool decides) =>
        Run([WithMemory(4 * Limit), WithMemory(4 * Limit), WithMemory(limit)], async store =>
        {
            if (isAbsent)
                store.Cluster.Servers[2].Node.Loop.Post(_ => store.Cluster.Servers[2].Dispose(), null);
            await store.IdleAsync(1);

            await FillAsync(store);

            var share = decides ? _storeShare : 4 * _storeShare;
            // The open block of the history has spare room for bytes, and for their index.
            Assert.InRange(StoreBytes(store.Leader), share * 0.8, share + (2 * Sizes.Default.HistoryBlockBytes));
            Assert.Equal([new KvAlarm(KvAlarmKind.NoSpace, decides ? 3UL : 1UL)], store.State.Alarms.Raised);
        });

    [Fact]
    public void A_history_of_small_changes_is_compacted_before_its_index_fills_the_memory() =>
        Run([WithMemory(Limit, historyCounts: false)], async store =>
        {
            for (var round = 0; round < 500; round++)
            {
                Assert.Equal(KvStatus.Ok, (await store.ExecuteAsync(Puts("k", 100, 1))).Status);
                await store.IdleAsync(0.05);
            }

            Assert.InRange(StoreBytes(store.Leader), 0, _storeShare);
        });

    [Fact]
    public void A_follower_with_less_memory_keeps_its_log_short_and_catches_up() =>
        Run([WithMemory(100 * Limit), WithMemory(100 * Limit), WithMemory(10 * Limit)], async store =>
        {
            var small = store.Cluster.Servers[2];
            var longest = 0L;
            store.SlowDisk(3, 0.005);
            for (var round = 0; round < 400; round++)
            {
                await store.ExecuteAsync(Puts($"{round}/", 1, 100_000));
                await store.IdleAsync(0.01);
                longest = Math.Max(longest, small.Node.Memory.BytesOf(MemoryUse.Log));
            }

            await store.IdleAsync(30);
            Assert.InRange(longest, 1, 1.6 * small.Node.Memory.ShareOf(MemoryUse.Log));
            Assert.Equal(store.Leader.StateMachine.StateHash, small.StateMachine.StateHash);
        });

    [Fact]
    public void Writes_slow_down_evenly_while_a_whole_snapshot_is_saved() => Run([WithMemory(Limit)], async store =>
    {
        for (var round = 0; round < 80; round++)
            await store.ExecuteAsync(Puts($"{round}/", 5, 100_000));
        await store.IdleAsync(10);
        await store.ExecuteAsync(Puts("k", 1, 200_000));
        await store.IdleAsync(10);
        var snapshots = store.Leader.Replica.Snapshots;
        while (snapshots.LogBytes < store.Leader.Node.Memory.ShareOf(MemoryUse.Log) / 2 - 5_000)
            await store.ExecuteAsync(Puts("k", 1, 2_000));
        var time = store.Leader.Node.Time;
        var began = time.GetTimestamp();
        var longestWait = TimeSpan.Zero;

        store.SlowDisk(1, 0.02);
        snapshots.TakeNow(mustBeFull: true);
        while (snapshots.IsSaving)
        {
            var sent = time.GetTimestamp();
            await store.ExecuteAsync(Puts("k", 1, 20_000));
            longestWait = TimeSpan.FromTicks(Math.Max(longestWait.Ticks, time.GetElapsedTime(sent).Ticks));
        }

        Assert.InRange(longestWait, TimeSpan.Zero, time.GetElapsedTime(began) / 3);
    });

    private static long StoreBytes(KvServer server) =>
        server.Node.Memory.BytesOf(MemoryUse.Keys) + server.Node.Memory.BytesOf(MemoryUse.History);

    /// <returns>The result of the first write that is refused.</returns>
    private static async Task<KvResult> FillAsync(LabSession store)
    {
        for (var round = 0; round < 1_000; round++)
        {
            var result = await store.ExecuteAsync(Puts($"{round}/", 50, 100));
            if (result.Status != KvStatus.Ok)
                return result;
        }

        throw new InvalidOperationException("No write was refused.");
    }
}
