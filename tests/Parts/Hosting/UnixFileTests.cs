using RaftKv.Hosting.Disk;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Parts.Hosting;

public sealed class UnixFileTests
{
    /// <summary>The numbers are ENOTSUP, ENOTTY, EINVAL, EIO and ENOSPC in macOS's <c>errno.h</c>.</summary>
    [Theory]
    [InlineData(45, true)]
    [InlineData(25, true)]
    [InlineData(22, true)]
    [InlineData(5, false)]
    [InlineData(28, false)]
    public void Only_a_missing_full_sync_falls_back_to_fsync(int error, bool fallsBack) =>
        Assert.Equal(fallsBack, UnixFile.LacksFullSync(error));

    [LinuxFact]
    public void A_child_process_inherits_no_file()
    {
        using var directory = new TemporaryDirectory();
        File.WriteAllText(directory.File("held"), "");
        using var file = UnixFile.TryOpen(directory.File("held"))!;

        var flags = File.ReadLines($"/proc/self/fdinfo/{file.DangerousGetHandle()}")
            .Single(line => line.StartsWith("flags:", StringComparison.Ordinal));

        var closeOnExec = Convert.ToInt32("2000000", 8);
        Assert.Equal(closeOnExec, Convert.ToInt32(flags["flags:".Length..].Trim(), 8) & closeOnExec);
    }
}
