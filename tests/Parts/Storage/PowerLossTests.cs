using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Parts.Storage;

public sealed class PowerLossTests
{
    [Fact]
    public void Acknowledged_data_survives_a_power_loss_at_any_disk_operation() =>
        ForEveryLoss(secondLives: 1);

    [Fact]
    public void Acknowledged_data_survives_a_second_power_loss_during_recovery() =>
        ForEveryLoss(secondLives: 8);

    [Fact]
    public void Recovered_data_survives_an_immediate_power_loss() =>
        ForEveryLossAfterACrash(bench => bench.OpenAsync());

    [Fact]
    public void Recovery_flushes_file_names_before_it_writes_new_data() =>
        ForEveryLossAfterACrash(AnotherLifeAsync);

    [Fact]
    public void Recovery_rewrites_the_data_of_a_failed_flush()
    {
        for (var (operations, finished) = (0, false); !finished; operations++)
        {
            var bench = NewBench();
            finished = bench.Live(() => ShortLifeAsync(bench), operations);
            if (finished)
                break;
            bench = NewBench();
            bench.Live(() => ShortLifeAsync(bench), operations, then: () => bench.Volume.Faults.NextFlushFails = true);
            bench.Volume.Faults.NextFlushFails = false;
            Assert.True(bench.Live(() => bench.OpenAsync()));
            bench.Volume.LosePower(new EveryChoice());
            Assert.True(bench.Live(() => AnotherLifeAsync(bench)));
        }
    }

    [Fact]
    public void Recovery_clears_a_torn_tail_again_after_a_failed_flush()
    {
        var bench = NewBench();
        Assert.True(bench.Live(() => bench.OpenAsync()));
        var log = bench.Volume.Files[SegmentHeader.FileName(1)];
        // A power loss has kept only a late sector of the last batch.
        var rest = log.Length - 1;
        log.Write(rest, [7]);
        log.Flush();

        bench.Live(() => bench.OpenAsync(), operations: 0, then: () => bench.Volume.Faults.NextFlushFails = true);
        Assert.False(bench.Volume.Faults.NextFlushFails);
        Assert.True(bench.Live(() => bench.OpenAsync()));

        var durable = new byte[1];
        log.AfterPowerLoss(new EveryChoice()).Read(rest, durable);
        Assert.Equal(0, durable[0]);
    }

    [Fact]
    public void A_missing_newest_segment_is_detected_if_data_is_lost()
    {
        var refused = 0;
        for (var (operations, finished) = (1, false); !finished; operations++)
        {
            var bench = NewBench();
            finished = bench.Live(() => ShortLifeAsync(bench), operations);
            var newest = bench.Volume.Files.Keys.LastOrDefault(name => SegmentHeader.TryParseName(name, out _));
            if (newest is null)
                continue;
            bench.Volume.Delete(newest);
            try
            {
                // The storage may open without the file if no data is lost. The bench checks that.
                bench.Live(() => bench.OpenAsync(FirstStart.Refused));
            }
            catch (IOException refusal) when (refusal is CorruptStorageException or MissingStorageException)
            {
                refused++;
            }
        }

        Assert.InRange(refused, 20, 200);
    }

    private static void ForEveryLoss(int secondLives)
    {
        for (var (operations, finished) = (1, false); !finished; operations++)
        {
            for (var second = 0; second < secondLives; second++)
            {
                var choices = new EveryChoice();
                do
                {
                    var bench = NewBench();
                    finished = bench.Live(() => ShortLifeAsync(bench), operations);
                    bench.Volume.LosePower(choices);
                    if (second > 0)
                    {
                        bench.Live(() => AnotherLifeAsync(bench), second);
                        bench.Volume.LosePower(choices);
                    }

                    Assert.True(bench.Live(() => AnotherLifeAsync(bench)));
                }
                while (choices.Next());
            }
        }
    }

    private static void ForEveryLossAfterACrash(Func<StorageBench, Task> recovery)
    {
        for (var (operations, finished) = (1, false); !finished; operations++)
        {
            var choices = new EveryChoice();
            do
            {
                var bench = NewBench();
                finished = bench.Live(() => ShortLifeAsync(bench), operations);
                Assert.True(bench.Live(() => recovery(bench)));
                bench.Volume.LosePower(choices);
                Assert.True(bench.Live(() => AnotherLifeAsync(bench)));
            }
            while (choices.Next());
        }
    }

    private static StorageBench NewBench()
    {
        var bench = new StorageBench();
        bench.Volume.Faults.MeanLatency = TimeSpan.FromMilliseconds(1);
        return bench;
    }

    private static async Task ShortLifeAsync(StorageBench bench)
    {
        await bench.OpenAsync();
        bench.WriteTerm(1, 1);
        await bench.FlushAsync();
        bench.WriteEntries(1, 100, 600, 1200);
        await bench.FlushAsync();
        bench.WriteTerm(2);
        bench.WriteEntries(3, 300, 0, 900);
        await bench.FlushAsync();
        bench.WriteEntries(6, 700);
        await bench.FlushAsync();
        await bench.CompactAsync(4, 3);
        await bench.FlushAsync();
        await bench.CompactAsync(5, 3);
        await bench.FlushAsync();
        bench.WriteEntries(7, 10);
        await bench.FlushAsync();
        await bench.ResetAsync(new SnapshotId(new(9), new(2)));
        await bench.FlushAsync();
    }

    private static async Task AnotherLifeAsync(StorageBench bench)
    {
        await bench.OpenAsync();
        bench.WriteTerm(bench.Written.HardState.Term.Value + 1);
        bench.WriteEntries(bench.Written.LastIndex + 1, 50);
        await bench.FlushAsync();
        await bench.OpenAsync();
    }
}
