using System.Runtime.Versioning;
using Microsoft.Extensions.Logging.Abstractions;
using RaftKv.Node.Startup;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Parts.Node;

/// <summary>The file of <c>--log-outputs</c> has the newest lines, and the log stays bounded.</summary>
public sealed class NamedLogFileTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    private string Log => _directory.File("etcd.log");

    public void Dispose() => _directory.Dispose();

    [Fact]
    public void Older_lines_move_to_numbered_files_and_only_those_are_deleted()
    {
        File.WriteAllText(_directory.File("etcd_007.log"), "of an earlier run");
        File.WriteAllText(_directory.File("etcd_1.log"), "foreign");

        FillWith("one", "two");
        FillWith("three", "four");

        Assert.Equal(["etcd.log four", "etcd_009.log two", "etcd_010.log three", "etcd_1.log foreign"], LastWords());
    }

    [UnixFact]
    [UnsupportedOSPlatform("windows")]
    public void The_next_file_keeps_the_mode()
    {
        const UnixFileMode Mode = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead;
        File.WriteAllText(Log, "");
        File.SetUnixFileMode(Log, Mode);

        FillWith("one", "two");

        Assert.Equal(["etcd.log two", "etcd_001.log one"], LastWords());
        Assert.Equal(Mode, File.GetUnixFileMode(Log));
    }

    [UnixFact]
    public void A_link_keeps_its_target()
    {
        File.CreateSymbolicLink(Log, _directory.File("target"));

        FillWith("one", "two");

        Assert.Equal(["etcd.log two", "etcd_001.log one", "target two"], LastWords());
        Assert.DoesNotContain("one", File.ReadAllText(Log));
    }

    [Fact]
    public void A_file_whose_lines_cannot_move_starts_again()
    {
        Directory.CreateDirectory(_directory.File("etcd_001.log"));

        FillWith("one", "two");

        Assert.EndsWith("two", Assert.Single(File.ReadAllLines(Log)));
    }

    /// <summary>Logs each word at the end of a line that fills a file.</summary>
    private void FillWith(params string[] words)
    {
        var options = new NodeOptions { LogFileMegabytes = 1, LogFilesKept = 3 };
        using var logging = NodeLogging.Create(options, NullLoggerProvider.Instance, [Log]);
        var log = logging.CreateLogger("test");
        foreach (var word in words)
            NodeLog.Remark(log, word.PadLeft(1 << 20));
    }

    private IEnumerable<string> LastWords() =>
        from file in Directory.GetFiles(_directory.Path).Order(StringComparer.Ordinal)
        let text = File.ReadAllText(file).TrimEnd()
        select $"{Path.GetFileName(file)} {text[(text.LastIndexOf(' ') + 1)..]}";
}
