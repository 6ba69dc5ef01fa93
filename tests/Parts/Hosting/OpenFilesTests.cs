using Microsoft.Win32.SafeHandles;
using RaftKv.Hosting.Disk;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Parts.Hosting;

public sealed class OpenFilesTests : IDisposable
{
    private readonly TemporaryDirectory _root = new();
    private readonly OpenFiles _files = new();
    private readonly SafeFileHandle _handle;

    public OpenFilesTests()
    {
        Directory.CreateDirectory(_root.File("data"));
        File.WriteAllText(Log, "1234");
        _handle = File.OpenHandle(Log);
        _files.Add(Log, _handle);
    }

    private string Log => _root.File("data/log");

    public void Dispose()
    {
        _handle.Dispose();
        _root.Dispose();
    }

    [UnixFact]
    public void A_copy_in_the_place_of_the_directory_is_noticed()
    {
        Directory.Move(_root.File("data"), _root.File("moved"));
        Directory.CreateDirectory(_root.File("data"));
        File.Copy(_root.File("moved/log"), Log);
        Assert.Equal(OperatingSystem.IsLinux(), _files.IsReplaced(Log));
        Directory.Delete(_root.File("moved"), recursive: true);
        Assert.Equal(OperatingSystem.IsLinux(), _files.IsReplaced(Log));
    }

    [UnixFact]
    public void A_copy_in_the_place_of_the_file_is_noticed_unless_the_node_has_put_it_there()
    {
        File.Copy(Log, _root.File("copy"));
        File.Move(_root.File("copy"), Log, overwrite: true);
        Assert.Equal(OperatingSystem.IsLinux(), _files.IsReplaced(Log));
        _files.Rename(_root.File("copy"), Log);
        Assert.False(_files.IsReplaced(Log));
    }

    [UnixFact]
    public void A_rename_or_a_link_replaces_nothing()
    {
        Directory.Move(_root.File("data"), _root.File("moved"));
        Assert.False(_files.IsReplaced(Log));
        Directory.CreateSymbolicLink(_root.File("data"), _root.File("moved"));
        Assert.False(_files.IsReplaced(Log));
    }
}
