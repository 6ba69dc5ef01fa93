using RaftKv.Hosting.Disk;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Parts.Hosting;

public sealed class DeletionPaceTests
{
    [Theory]
    [InlineData(20, FreeSpace.Unknown, 100)]
    [InlineData(1_000, 2L << 30, 1_250)]
    [InlineData(20, 200 << 20, 20)]
    public void A_deletion_rests_for_a_limited_time_unless_space_is_short(int freeingMs, long freeBytes, int totalMs) =>
        Rig.Run(async rig =>
        {
            var began = rig.Now;

            await new DeletionPace(rig.Platform.Time).RestAfterAsync(rig.SleepAsync(Rig.Ms(freeingMs)), freeBytes);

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
                await pace.RestAfterAsync(rig.SleepAsync(Rig.Ms(20)), FreeSpace.Unknown);
            return rig.Now - began;
        }
    });
}
