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

    [Theory]
    [InlineData("/var/lib/raftkv", true)]
    [InlineData("/my data", false)]
    [InlineData("/my data/1", false)]
    [InlineData("/my database", true)]
    public void The_mount_of_a_directory_says_whose_the_reserve_is(string directory, bool isOfOtherUser)
    {
        string[] mounts =
        [
            "/dev/vda / ext4 rw,relatime,resuid=65534,resgid=65534 0 0",
            @"/dev/vdb /my\040data ext4 rw,relatime 0 0",
        ];

        Assert.Equal(isOfOtherUser, FreeSpace.IsReserveOfOtherUser(mounts, directory));
    }

    [Theory]
    [InlineData(MiB, 4096)]
    [InlineData(4096, 0)]
    public void The_unit_is_the_block_and_not_the_size_of_a_transfer(long transferBytes, long blockBytes)
    {
        var figures = new Volume.LinuxFigures
        {
            TransferBytes = transferBytes,
            BlockBytes = blockBytes,
            Blocks = 25_600,
            FreeBlocks = 2_560,
            AvailableBlocks = 256,
        };

        Assert.Equal(new Volume(VolumeKind.Unknown, 100 * MiB, 10 * MiB, MiB), figures.ToVolume());
    }

    [Fact]
    public void An_ordinary_disk_has_the_size_that_the_runtime_reports()
    {
        var volume = Volume.Of(Path.GetTempPath());

        Assert.Equal(new DriveInfo(Path.GetTempPath()).TotalSize, volume.TotalBytes);
        Assert.InRange(volume.AvailableBytes, 1, volume.FreeBytes);
        Assert.InRange(volume.FreeBytes, 1, volume.TotalBytes);
    }

    [LinuxFact]
    public void A_file_system_without_a_size_is_not_full() =>
        Assert.Equal(FreeSpace.Unknown, new FreeSpace("/proc").Measure());
}
