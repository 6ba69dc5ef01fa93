using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Server;
using Xunit;

namespace RaftKv.Parts.Storage;

public sealed class DamagedLogTests
{
    [Fact]
    public void Entries_that_a_snapshot_of_a_later_term_has_replaced_are_not_kept()
    {
        var bench = new StorageBench();
        var snapshot = new SnapshotId(new(4), new(5));
        bench.Live(async () =>
        {
            await bench.OpenAsync();
            bench.WriteTerm(3);
            bench.WriteEntries(1, 10, 10, 10, 10, 10, 10);
            await bench.FlushAsync();
            bench.WriteTerm(5);
            await bench.ResetAsync(snapshot);
            await bench.FlushAsync();
        });

        DamagedLog? log = null;
        bench.Run(async disk => log = await DamagedLog.ReadAsync(disk, StorageBench.Identity, snapshot));

        Assert.Empty(log!.Entries);
    }
}
