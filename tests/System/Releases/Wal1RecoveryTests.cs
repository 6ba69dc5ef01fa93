using RaftKv.Node.Commands;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.SystemTests.Releases;

/// <summary><c>recover</c> on the directories of a cluster that 34dd2e9 wrote.</summary>
public sealed class Wal1RecoveryTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly Dictionary<string, byte[]> _files = ReleasedData.Unpack("34dd2e9-cluster");

    public Wal1RecoveryTests()
    {
        foreach (var (name, bytes) in _files)
        {
            Directory.CreateDirectory(Path.GetDirectoryName(_directory.File(name))!);
            File.WriteAllBytes(_directory.File(name), bytes);
        }
    }

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Looking_at_old_directories_changes_none_of_them()
    {
        await RecoverAsync(ExitCode.Good, "Nothing has changed", "--from", _directory.File("node3/data"));
        AssertUnchanged("node3/data/");
        AssertUnchanged("node4/data/");
    }

    [Fact]
    public async Task A_recovery_changes_only_the_directory_of_its_node()
    {
        await RecoverAsync(
            ExitCode.Good, "now the only member", "--from", _directory.File("node3/data"), "--accept-data-loss");
        AssertUnchanged("node3/data/");
        await RecoverAsync(ExitCode.Good, "members     4 at 127.0.0.1:51581" + Environment.NewLine);
    }

    [Fact]
    public Task The_own_directory_is_no_other_survivor() =>
        RecoverAsync(ExitCode.Usage, "this node's own DataDirectory", "--from", _directory.File("node4/data/"));

    private async Task RecoverAsync(int exitCode, string text, params string[] more)
    {
        using var output = new StringWriter();
        var code = await NodeCommandLine.RunAsync(
            [
                "recover", "--id", "4", "--member", "4=127.0.0.1:51581",
                "--data-directory", _directory.File("node4/data"), .. more,
            ],
            output, output);
        Assert.Contains(text, $"{output}", StringComparison.Ordinal);
        Assert.Equal(exitCode, code);
    }

    private void AssertUnchanged(string folder)
    {
        string[] names = [.. _files.Keys.Where(name => name.StartsWith(folder, StringComparison.Ordinal))];
        Assert.Equal(names.Length, Directory.GetFiles(_directory.File(folder)).Length);
        Assert.All(names, name => Assert.Equal(_files[name], File.ReadAllBytes(_directory.File(name))));
    }
}
