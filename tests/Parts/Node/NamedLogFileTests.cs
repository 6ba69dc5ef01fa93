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
        File.WriteAllText(_directory.File("etcd_002.log"), "foreign");
        File.WriteAllText(_directory.File("etcd_20260101.log"), "dated");

        FillWith("one", "two");
        FillWith("three", "four");

        string[] expected =
        [
            "etcd.log four", "etcd_002.log foreign", "etcd_003.log two", "etcd_004.log three",
            "etcd_20260101.log dated",
        ];
        Assert.Equal(expected, LastWords());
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

    [UnixFact]
    public void A_file_whose_lines_cannot_move_keeps_them()
    {
        // A name has at most 255 bytes, so not even root can create the archive.
        var log = _directory.File(new string('e', 250) + ".log");

        Fill(log, ["one", "two", "three"]);

        Assert.Equal(["one", "two", "three"], File.ReadLines(log).Select(line => line.Split(' ')[^1]));
    }

    [Fact]
    public void A_missing_folder_is_created_only_on_request()
    {
        string[] outputs = [Path.Combine(_directory.Path, "logs", "etcd.log")];

        Fails.With<IOException>("--log-outputs", () => NodeLogging.Create(new(), NullLoggerProvider.Instance, outputs));
        NodeLogging.Create(new(), NullLoggerProvider.Instance, outputs, createsFolders: true).Dispose();

        Assert.True(File.Exists(outputs[0]));
    }

    /// <summary>Logs each word at the end of a line that fills a file.</summary>
    private void FillWith(params string[] words) => Fill(Log, words);

    private static void Fill(string file, string[] words)
    {
        var options = new NodeOptions { LogFileMegabytes = 1, LogFilesKept = 3 };
        using var logging = NodeLogging.Create(options, NullLoggerProvider.Instance, [file]);
        var log = logging.CreateLogger("test");
        foreach (var word in words)
            NodeLog.Remark(log, word.PadLeft(1 << 20));
    }

    private IEnumerable<string> LastWords() =>
        from file in Directory.GetFiles(_directory.Path).Order(StringComparer.Ordinal)
        where !file.EndsWith(".archives", StringComparison.Ordinal)
        let text = File.ReadAllText(file).TrimEnd()
        select $"{Path.GetFileName(file)} {text[(text.LastIndexOf(' ') + 1)..]}";
}
