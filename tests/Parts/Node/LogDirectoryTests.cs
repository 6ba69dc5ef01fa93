using RaftKv.Hosting.Disk;
using Xunit;

namespace RaftKv.Parts.Node;

/// <summary>A data directory accepts only its own directory of the log.</summary>
public sealed class LogDirectoryTests : IDisposable
{
    private const string Segment = "wal-0000000000000001.log";

    private readonly TemporaryDirectory _directory = new();

    public LogDirectoryTests()
    {
        DataPaths.Assign(Data, Log);
        File.WriteAllText(DataPaths.Open(Data).Of(Segment), "");
        File.WriteAllText(DataPaths.Open(Data).Of("layout"), "");
    }

    private string Data => _directory.File("data");

    private string Log => _directory.File("log");

    public void Dispose() => _directory.Dispose();

    [Fact]
    public void The_record_leads_to_the_log_also_after_a_move()
    {
        Directory.Move(Log, _directory.File("moved"));
        DataPaths.Assign(Data, _directory.File("moved"));
        var paths = DataPaths.Open(Data);
        Assert.Equal(["layout", FileDisk.LockFileName, Segment], paths.List());
        Assert.Equal(Path.Combine(_directory.File("moved"), Segment), paths.Of(Segment));
    }

    [Fact]
    public void A_log_that_is_empty_or_missing_stops_the_start()
    {
        File.Delete(Path.Combine(Log, Segment));
        Refuses("is missing or empty", () => DataPaths.Open(Data));
        Directory.Delete(Log, recursive: true);
        Refuses("is missing or empty", () => DataPaths.Open(Data));
    }

    [Fact]
    public void The_log_of_another_node_stops_the_start()
    {
        var other = _directory.File("other");
        DataPaths.Assign(other, _directory.File("other log"));
        Refuses("has the log of another node", () => DataPaths.Assign(other, Log));
    }

    [Fact]
    public void A_log_without_its_data_directory_may_mean_a_missing_volume()
    {
        Directory.Delete(Data, recursive: true);
        Refuses("is --data-dir right, and the volume mounted?", () => DataPaths.Assign(Data, Log));
    }

    [Fact]
    public void A_node_that_began_without_the_flag_keeps_its_log()
    {
        var plain = Directory.CreateDirectory(_directory.File("plain")).FullName;
        File.WriteAllText(Path.Combine(plain, Segment), "");
        Refuses("keeps its log there", () => DataPaths.Assign(plain, _directory.File("new")));
        Refuses("give --wal-dir to `snapshot restore`", () => DataPaths.Assign(plain, _directory.File("new")));
    }

    private static void Refuses(string cause, Action start) =>
        Assert.Contains(cause, Assert.ThrowsAny<IOException>(start).Message, StringComparison.Ordinal);
}
