using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Sim.World;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Parts.Storage;

/// <summary>
/// Files written by each version of the stored formats. All of them must be readable, and the newest must be what this
/// version writes. After a change of format, add a folder for the new version. The switch never replaces a folder:
/// <c>RAFTKV_REWRITE_SAMPLES=1 dotnet test tests/Parts --filter Samples</c>.
/// </summary>
public sealed class SampleTests
{
    private static readonly string _samples = Path.Combine(Repository.Root, "tests/Parts/Storage/Samples");
    private static readonly string _newest = Path.Combine(_samples, $"version-{SegmentHeader.Versions.Newest}");

    [Fact]
    public async Task Files_of_every_supported_version_can_be_opened()
    {
        var written = Write();
        for (var version = SegmentHeader.Versions.Oldest; version <= SegmentHeader.Versions.Newest; version++)
        {
            var bench = new StorageBench();
            foreach (var file in Directory.GetFiles(Path.Combine(_samples, $"version-{version}")))
                bench.Volume.OpenOrCreate(Path.GetFileName(file)).Write(0, File.ReadAllBytes(file));
            var disk = new SimDisk(bench.Scheduler, null, bench.Volume, bench.Latencies);
            var recovered = await Persister.OpenAsync(
                disk, bench.Options, StorageBench.Identity, FirstStart.Refused);
            var content = await recovered.LoadSnapshotAsync();
            Assert.Null(written.Durable.Difference(recovered, content));
            var entry = recovered.State.Entries.Last(entry => entry.Kind == EntryKind.Configuration);
            Assert.True(ConfigurationCodec.TryDecode(entry.Data.Span, out var configuration));
            Assert.Equal(_members, configuration.Members);
        }
    }

    [Fact]
    public void The_newest_file_format_has_not_changed()
    {
        var files = Write().Volume.Files
            .Where(file => !file.Key.EndsWith(TemporaryFiles.Suffix, StringComparison.Ordinal))
            .ToDictionary(file => file.Key, file => Bytes(file.Value));
        if (Environment.GetEnvironmentVariable("RAFTKV_REWRITE_SAMPLES") == "1" && !Directory.Exists(_newest))
        {
            Directory.CreateDirectory(_newest);
            foreach (var (name, bytes) in files)
                File.WriteAllBytes(Path.Combine(_newest, name), bytes);
        }

        Assert.Equal(files.Keys.Order(), Directory.GetFiles(_newest).Select(Path.GetFileName).Order());
        Assert.All(files, file => Assert.True(
            file.Value.SequenceEqual(File.ReadAllBytes(Path.Combine(_newest, file.Key))),
            $"{file.Key} is no longer written as in {_newest}. {nameof(SampleTests)} says what to do."));
    }

    [Fact]
    public void An_unknown_version_is_refused_with_advice()
    {
        var newer = Refused(new FormatVersions(2, 3), found: 4);
        Assert.StartsWith(
            "file: it has format version 4, and this program reads versions 2 to 3. Start the newer release",
            newer.Message,
            StringComparison.Ordinal);
        var older = Refused(new FormatVersions(2, 2), found: 1);
        Assert.Contains("first start a release that reads versions 1 and 2.", older.Message, StringComparison.Ordinal);
        byte[] next = [99, .. ConfigurationCodec.Encode(Configuration.Empty).Skip(1)];
        Assert.False(ConfigurationCodec.TryDecode(next, out _));
        Assert.Contains("version 99", ConfigurationCodec.Problem(next), StringComparison.Ordinal);

        static ForeignStorageException Refused(FormatVersions versions, int found) =>
            Assert.Throws<ForeignStorageException>(
                () => ForeignStorageException.ThrowIfUnknown(versions, found, "file"));
    }

    private static readonly Member[] _members =
    [
        new(new(1), "one:7001", MemberRole.Voter), new(new(2), "two:7002", MemberRole.Learner),
    ];

    /// <summary>Every kind of record, over two segments, and a snapshot.</summary>
    private static StorageBench Write()
    {
        var bench = new StorageBench();
        Assert.True(bench.Live(async () =>
        {
            await bench.OpenAsync();
            bench.WriteTerm(1, 2);
            bench.WriteEntries(1, 100, 0, 700);
            await bench.FlushAsync();
            await bench.ResetAsync(new SnapshotId(new(5), new(1)));
            bench.WriteTerm(3);
            var configuration = ConfigurationCodec.Encode(new Configuration(_members));
            bench.Write(new(0, StorageWriteKind.Append)
            {
                Entries = new[] { new LogEntry(new(6), new(3), EntryKind.Configuration, configuration) },
            });
            await bench.FlushAsync();
            bench.WriteEntries(7, 900, 1100);
            await bench.FlushAsync();
            await bench.CompactAsync(7, 5);
            await bench.FlushAsync();
            bench.WriteEntries(9, 1200);
            await bench.FlushAsync();
        }));
        return bench;
    }

    private static byte[] Bytes(SimFile file)
    {
        var bytes = new byte[file.Length];
        file.Read(0, bytes);
        return bytes;
    }
}
