using RaftKv.Storage;
using Xunit;

namespace RaftKv.Parts.Storage;

public sealed class OwnFilesTests
{
    [Theory]
    [InlineData("wal-0000000000000007.log.tmp")]
    [InlineData("snapshot-0000000000000000040-0000000000000000002.3.tmp")]
    [InlineData("snapshot-0000000001-0000000000000000040-0000000000000000002-changes")]
    [InlineData("damaged-41-wal-0000000000000007.log")]
    [InlineData("damaged-41-.tmp")]
    [InlineData("blank.tmp")]
    [InlineData("blank.12.tmp")]
    [InlineData("repair.tmp.tmp")]
    [InlineData("values-1.tmp")]
    [InlineData("life.tmp")]
    [InlineData("log-stage")]
    [InlineData("fingerprint")]
    [InlineData("suspect-12.tmp")]
    public void A_name_of_any_release_is_the_nodes_own_but_a_copy_is_not(string name)
    {
        Assert.True(OwnFiles.Include(name));
        Assert.DoesNotContain([$"{name}.bak", $"{name}.bak.tmp", $"old-{name}", $"{name}\n"], OwnFiles.Include);
    }
}
