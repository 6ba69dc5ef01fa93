using RaftKv.Hosting.Disk;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Parts.Hosting;

public sealed class FreeSpaceTests
{
    private const long MiB = 1 << 20;

    [Theory]
    [InlineData(500, 0, 500)]
    [InlineData(0, 0, 0)]
    [InlineData(0, 117, 101)]
    [InlineData(500, 118, 602)]
    [InlineData(0, 16, 0)]
    public void The_reserve_of_root_counts_without_what_ext4_keeps(long available, long reserved, long usable) =>
        Assert.Equal(usable * MiB, FreeSpace.UsableBytes(2000 * MiB, available * MiB, reserved * MiB));

    [LinuxFact]
    public void A_file_system_without_a_size_is_not_full() =>
        Assert.Equal(FreeSpace.Unknown, new FreeSpace("/proc").Measure());
}
