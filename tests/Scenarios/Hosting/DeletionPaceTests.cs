using RaftKv.Hosting.Disk;
using RaftKv.Scenarios.Rigs;
using Xunit;

namespace RaftKv.Scenarios.Storage;

public sealed class DeletionPaceTests
{
    [Theory]
    [InlineData(20, 100)]
    [InlineData(1_000, 1_250)]
    public void A_deletion_leaves_the_disk_to_the_log_for_a_limited_time(int freeingMs, int totalMs) =>
        Rig.Run(async rig =>
        {
            var began = rig.Now;

            await new DeletionPace(rig.Platform.Time).RestAfterAsync(rig.SleepAsync(Rig.Ms(freeingMs)));

            Assert.InRange(rig.Now - began, Rig.Ms(totalMs), Rig.Ms(totalMs + 10));
        });

    [Fact]
    public void A_long_series_loses_at_most_two_seconds_and_the_next_one_rests_again() => Rig.Run(async rig =>
    {
        var pace = new DeletionPace(rig.Platform.Time);

        Assert.InRange(await DeleteAsync(files: 500), Rig.Ms(11_000), Rig.Ms(12_000));
        await rig.SleepAsync(Rig.Ms(1_000));
        Assert.InRange(await DeleteAsync(files: 5), Rig.Ms(500), Rig.Ms(510));

        async Task<TimeSpan> DeleteAsync(int files)
        {
            var began = rig.Now;
            for (var file = 0; file < files; file++)
                await pace.RestAfterAsync(rig.SleepAsync(Rig.Ms(20)));
            return rig.Now - began;
        }
    });
}
