using RaftKv.Hosting.Disk;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Parts.Hosting;

public sealed class OpenDirectoryTests : IDisposable
{
    private readonly TemporaryDirectory _root = new();
    private readonly OpenDirectory _data;

    public OpenDirectoryTests()
    {
        Directory.CreateDirectory(_root.File("data"));
        File.WriteAllText(_root.File("data/log"), "1234");
        _data = new OpenDirectory(_root.File("data"));
    }

    public void Dispose()
    {
        _data.Dispose();
        _root.Dispose();
    }

    [Fact]
    public void A_deleted_or_truncated_file_is_lost()
    {
        Assert.False(_data.HasLost("log", 4));
        File.WriteAllText(_root.File("data/log"), "");
        Assert.True(_data.HasLost("log", 4));
        File.Delete(_root.File("data/log"));
        Assert.True(_data.HasLost("log", 4));
    }

    [UnixFact]
    public void A_renamed_directory_loses_nothing_until_it_is_deleted()
    {
        Directory.Move(_root.File("data"), _root.File("moved"));
        Assert.False(_data.HasLost("log", 4));
        Directory.CreateDirectory(_root.File("data"));
        Assert.False(_data.HasLost("log", 4));
        Directory.Delete(_root.File("moved"), recursive: true);
        Assert.True(_data.HasLost("log", 4));
    }

    [UnixFact]
    public void A_look_that_fails_is_no_loss()
    {
        File.CreateSymbolicLink(_root.File("data/loop"), "loop");

        Assert.False(_data.HasLost("loop", 100));
    }
}
