using RaftKv.Consensus;
using RaftKv.Scheduling;
using Xunit;

namespace RaftKv.KeyValue.Tests;

public sealed class HistoryJumpTests
{
    [Theory]
    [InlineData(20_000)]
    [InlineData(3_000)]
    [InlineData(700)]
    public void Each_kept_version_of_a_key_is_found_in_logarithmic_steps(int kept)
    {
        var sizes = new Sizes();
        var work = new WorkMeter(sizes);
        var history = new KvHistory(sizes, space: null, work);
        var records = new List<long>();
        for (var revision = 1; revision <= 20_000; revision++)
        {
            records.Add(history.Add(revision, "key", entry: null, records.LastOrDefault(), KvChange.Replace));
            history.Compact(revision - kept);
            while (history.CanDrop)
                history.Drop();
        }

        foreach (var record in records.TakeLast(kept))
        {
            var before = work.Budget.Total;
            Assert.Equal(record, history.FirstFrom(records[^1], record));
            Assert.InRange(work.Budget.Total - before, 1, 3 * Math.Log2(kept));
        }
    }
}
