using RaftKv.Consensus;
using RaftKv.CoreRigs;
using RaftKv.Etcd.Protocol;
using RaftKv.Etcd.Services;
using RaftKv.Etcd.Snapshots;
using RaftKv.KeyValue;
using RaftKv.Scheduling;
using RaftKv.Sim.Checks.Etcd;
using Xunit;

namespace RaftKv.Parts.Etcd;

/// <summary>No step of a long task copies a whole collection.</summary>
public sealed class StepSizeTests
{
    [Fact]
    public void A_snapshot_takes_the_leases_one_by_one()
    {
        var store = KvRig.WithHistory(new KvOptions { Sizes = new() { SliceWork = 100 } }).InMemory;
        foreach (var id in Enumerable.Range(-10_000, 30_001).Where(id => id != 0))
            store.State.Leases.Set(id, ttlMs: 1_000, dueMs: 1_000);
        var reader = new KvRevisionReader(store.State);
        using var export = new SnapshotExport(reader, new UserStore(), new());

        while (!export.IsComplete)
        {
            using var slice = store.Turns.LongReads.BeginSlice();
            Assert.InRange(AllocatedBy(() => export.Step()), 0, 200_000);
        }

        using var image = new SnapshotImage([.. export.Output.SelectMany(pages => pages), .. export.Hash]);
        Assert.Equal(30_000, image.Restore().LeaseCount);
        var ids = reader.Leases.Select(lease => (ulong)lease.Id).ToArray();
        Assert.Equal(ids.Order(), ids);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(10_239)]
    public void A_sorted_range_grows_in_small_steps(int limit)
    {
        var random = new Random(1);
        var items = Enumerable.Range(0, 20_000)
            .Select(i => new KvItem($"{i:00000}", default) { Version = random.Next(1_000) }).ToArray();
        var selection = new RangeSelection(new()
        {
            Limit = limit,
            SortOrder = RangeRequest.Types.SortOrder.Descend,
            SortTarget = RangeRequest.Types.SortTarget.Version,
        });

        foreach (var page in items.Chunk(100))
            Assert.InRange(AllocatedBy(() => selection.Add(page)), 0, 100_000);

        var expected = items.OrderByDescending(item => item.Version).Take(limit > 0 ? limit : items.Length);
        var (keys, more) = selection.Finish();
        Assert.Equal(expected.Select(item => $"{item.Key}"), keys.Select(pair => pair.Key.ToStringUtf8()));
        Assert.Equal(limit > 0, more);
    }

    [Fact]
    public void Dropping_a_block_of_the_history_costs_the_same_however_many_follow()
    {
        const int Blocks = 10_000;
        var work = new WorkMeter(Sizes.Default);
        var history = new KvHistory(new Sizes { HistoryBlockBytes = 1 }, space: null, work);
        for (var revision = 1; revision <= Blocks; revision++)
            history.Add(revision, "k", entry: null, previous: 0, KvChange.Overwrite);
        history.Compact(Blocks);
        var before = work.Budget.Total;

        while (history.Drop() != 0)
            Assert.Equal(history.Start, history.FirstOf(Blocks));

        Assert.InRange(work.Budget.Total - before, Blocks, 10 * Blocks);
        Assert.InRange(history.ResidentBytes, 1, 1_000);
    }

    private static long AllocatedBy(Action step)
    {
        var before = GC.GetAllocatedBytesForCurrentThread();
        step();
        return GC.GetAllocatedBytesForCurrentThread() - before;
    }
}
