using RaftKv.Node.Commands;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Parts.Node;

/// <summary>Ctrl+C ends a command that reads a backup or a directory.</summary>
public sealed class BackupCancellationTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("verify")]
    [InlineData("restore")]
    public async Task A_cancelled_command_stops_reading_and_leaves_nothing(string command)
    {
        var data = _directory.File("data");
        string[] flags = command == "restore"
            ? ["--id", "1", "--member", "1=127.0.0.1:7001", "--data-directory", data]
            : [];
        using var output = new StringWriter();

        var code = await NodeCommandLine.RunAsync(
            ["snapshot", command, ReleasedData.PathOf("fdd79b6.backup"), .. flags], output, output,
            new CancellationToken(canceled: true));

        Assert.Equal((ExitCode.Failed, "Cancelled."), (code, LastLineOf(output)));
        Assert.False(Directory.Exists(data));
    }

    [Theory]
    [InlineData("recover --id 1 --member 1=127.0.0.1:36621 --accept-data-loss --data-directory")]
    [InlineData("inspect")]
    [InlineData("inspect --state")]
    [InlineData("inspect --commands")]
    public async Task A_cancelled_command_keeps_the_log_and_the_snapshots(string command)
    {
        var data = Directory.CreateDirectory(_directory.File("data")).FullName;
        var files = ReleasedData.Unpack("779ffae-store")
            .Where(file => Path.GetFileName(file.Key).Split('-')[0] is "wal" or "snapshot").ToArray();
        foreach (var (name, bytes) in files)
            await File.WriteAllBytesAsync(_directory.File(name), bytes);
        using var output = new StringWriter();

        var code = await NodeCommandLine.RunAsync(
            [.. command.Split(' '), data], output, output, new CancellationToken(canceled: true));

        Assert.Equal((ExitCode.Failed, "Cancelled."), (code, LastLineOf(output)));
        Assert.All(files, file => Assert.Equal(file.Value, File.ReadAllBytes(_directory.File(file.Key))));
    }

    /// <summary>The program first warns of the tests' own variables, such as RAFTKV_SEEDS.</summary>
    private static string LastLineOf(StringWriter output) => $"{output}".Trim().Split(Environment.NewLine)[^1];
}
