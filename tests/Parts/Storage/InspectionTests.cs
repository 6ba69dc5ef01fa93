using RaftKv.Consensus;
using RaftKv.Hosting.Disk;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Parts.Storage;

/// <summary>The output of <c>inspect</c> for whole and damaged files.</summary>
public sealed class InspectionTests : IDisposable
{
    private static readonly StorageOptions _options = new() { SegmentBytes = 4096, SnapshotChunkBytes = 512 };
    private readonly TemporaryDirectory _directory = new();
    private readonly PlainFiles _disk;

    public InspectionTests() => _disk = new PlainFiles(_directory.Path, isReadOnly: false);

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Inspection_prints_every_entry_and_names_damage()
    {
        var members = new Configuration([new Member(new NodeId(1), "a:1", MemberRole.Voter)]);
        await RaftNode.FoundAsync("test", new NodeId(1), members, _options, _disk);
        using (var persister = (await Persister.OpenAsync(
            _disk, _options, new("test", new NodeId(1)), FirstStart.Refused)).Persister)
        {
            persister.Append(new(1, StorageWriteKind.HardState) { HardState = new(new(3), new NodeId(1)) });
            await persister.FlushAsync();
            var put = new KvCommand(KvRequest.Put("greeting", "hello"u8.ToArray()), new ClientId(7), new(1), new(1));
            var entry = new LogEntry(new(2), new(3), EntryKind.Command, KvCommandCodec.Encode(put));
            persister.Append(new(2, StorageWriteKind.Append) { Entries = new[] { entry } });
            await persister.FlushAsync();
        }

        var file = _directory.File("wal-0000000000000001.log");
        var before = await File.ReadAllBytesAsync(file);
        var text = await DescribeAsync();
        Assert.Contains("node n1 of cluster 'test'", text, StringComparison.Ordinal);
        Assert.Contains("entry 1 of term 0: members (n1)", text, StringComparison.Ordinal);
        Assert.Contains("term 3, vote for n1", text, StringComparison.Ordinal);
        Assert.Contains("entry 2 of term 3: Put of 'greeting'", text, StringComparison.Ordinal);
        Assert.DoesNotContain("damaged", text, StringComparison.Ordinal);
        Assert.Equal(before, await File.ReadAllBytesAsync(file));

        before[SegmentHeader.SectorBytes + BatchHeader.Bytes] ^= 1;
        await File.WriteAllBytesAsync(file, before);
        text = await DescribeAsync();
        Assert.Contains("damaged at 512: batch 1 has a wrong checksum", text, StringComparison.Ordinal);
        await File.WriteAllBytesAsync(file, before[..100]);
        Assert.Contains("wal-0000000000000001.log is damaged", await DescribeAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_snapshot_under_the_name_of_another_is_damaged()
    {
        var name = SnapshotHeader.FileName(GroupId.First, new SnapshotId(new(4), new(3)));
        var writer = await SnapshotWriter.CreateAsync(_disk, "new.tmp", GroupId.First, new(new(5), new(3)), 512);
        await writer.EndContentAsync();
        (await writer.CompleteAsync(name)).Dispose();

        var text = await DescribeAsync();

        Assert.Contains($"{name} is damaged", text, StringComparison.Ordinal);
        Assert.Contains("the header says snapshot 5@3", text, StringComparison.Ordinal);
    }

    private async Task<string> DescribeAsync()
    {
        var lines = new List<string>();
        await foreach (var line in StorageInspection.DescribeAsync(_disk))
            lines.Add(line);
        return string.Join('\n', lines);
    }
}
