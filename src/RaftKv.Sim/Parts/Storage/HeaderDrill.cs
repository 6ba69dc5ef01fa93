using System.Buffers.Binary;
using RaftKv.Checksums;
using RaftKv.Consensus;
using RaftKv.Storage;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Changes each field of a file's header, and each letter of its name. With a right checksum, the header stands for the
/// file of a newer release, of another node, or of a faulty writer.
/// </summary>
internal sealed class HeaderDrill(Rig rig)
{
    private static readonly Type _corrupt = typeof(CorruptStorageException);
    private static readonly Type _foreign = typeof(ForeignStorageException);
    private static readonly SnapshotId _id = new(new LogIndex(2), new Term(1));

    public async Task RunAsync()
    {
        CheckName(SegmentHeader.FileName(1), name => SegmentHeader.TryParseName(name, out _));
        CheckName(
            SnapshotHeader.FileName(GroupId.First, _id, rig.OneIn(2)),
            name => SnapshotHeader.TryParseName(name, out _, out _));
        CheckSegment();
        CheckSnapshot();
        CheckChain();
        await CheckSmallFileAsync();
    }

    /// <summary>A log file and a small file have the checksum of their rest after the magic number.</summary>
    private static void Seal(Span<byte> header) =>
        BinaryPrimitives.WriteUInt32LittleEndian(header[8..], Crc32C.Append(0, header[12..]));

    /// <summary>A start deletes or refuses the files that it takes for its own.</summary>
    private void CheckName(string name, Predicate<string> isOwn)
    {
        var others = name.Select((_, place) => name.Remove(place, 1).Insert(place, "x"))
            .Append(name + name[^4..]).Append(name[1..]);
        rig.Equal("a stranger's file that counts as data", others.FirstOrDefault(isOwn.Invoke), null);
    }

    private void CheckSegment()
    {
        var owner = new StorageIdentity(new string('c', rig.Any(1, StorageIdentity.MaxClusterIdBytes)), new NodeId(1));
        var header = new SegmentHeader(1, 2048, 0, 0, new (GroupId, LogSummary)[rig.Any(0, 8, 9)]);
        var intact = header.Encode(owner, out _);
        rig.Equal("the sectors of a header", intact.Length, header.Groups.Count > 8 ? 1024 : 512);
        (string Name, int Offset, int Value, Type? Refusal)[] fields =
        [
            ("magic", 0, 0, _corrupt), ("version", 12, rig.Any(0, 2), _foreign), ("sequence", 16, 2, _corrupt),
            ("length", 24, 1, _corrupt), ("last batch", 32, 1, null), ("node", 48, 2, _foreign),
            ("length of the id", 52, rig.Any(0, 65), _corrupt), ("length of the header", 120, 2560, _corrupt),
            ("groups", 124, rig.Any(-1, header.Groups.Count > 8 ? 8 : 9, 1 << 28), _corrupt),
        ];
        foreach (var (name, offset, value, refusal) in fields)
        {
            var file = new byte[header.Length];
            intact.CopyTo(file, 0);
            BinaryPrimitives.WriteInt32LittleEndian(file.AsSpan(offset), value);
            var isSealed = !rig.OneIn(4);
            // Another version may have a header of another length.
            if (isSealed)
                Seal(file.AsSpan(0, name == "version" ? SegmentHeader.SectorBytes : intact.Length));
            var failure = Rig.FailureOf(() => SegmentHeader.Decode(file, "file", 1, owner, out _));
            rig.Equal(
                $"the refusal of a log file with {name} {value}", failure?.GetType(), isSealed ? refusal : _corrupt);
        }
    }

    private void CheckSnapshot()
    {
        var intact = new SnapshotHeader(GroupId.First, _id, 10, 64, LogIndex.Zero, 0).Encode();
        (string Name, int Offset, int Least, int Most)[] fields =
        [
            ("version", 8, 1, 1), ("chunks of", 12, 1, StorageOptions.MaxSnapshotChunkBytes), ("base", 44, 0, 1),
        ];
        foreach (var (name, offset, least, most) in fields)
        {
            var value = rig.Any(least - 1, least, most, most + 1);
            var file = intact.ToArray();
            BinaryPrimitives.WriteInt32LittleEndian(file.AsSpan(offset), value);
            BinaryPrimitives.WriteUInt32LittleEndian(file.AsSpan(60), Crc32C.Append(0, file.AsSpan(0, 60)));
            var refusal = value >= least && value <= most ? null : name == "version" ? _foreign : _corrupt;
            var failure = Rig.FailureOf(() => SnapshotHeader.Decode(file, "file"));
            rig.Equal($"the refusal of a snapshot with {name} {value}", failure?.GetType(), refusal);
        }
    }

    /// <summary>The content of a whole snapshot may begin like the headers of a snapshot with changes.</summary>
    private void CheckChain()
    {
        var first = new SnapshotHeader(GroupId.First, new(new(1), new(1)), 10, 64, LogIndex.Zero, 0);
        var second = first with { Id = _id, Base = first.Id.Index };
        byte[] head = [.. first.Encode(), .. second.Encode()];
        var total = head.Length + first.StreamBytes + second.StreamBytes;
        var unrelated = (second with { Base = LogIndex.Zero }).Encode();
        rig.Require(SnapshotChain.ReadHead(head, _id, total) is [_, _], "the headers of a snapshot are not found");
        var wrong = SnapshotChain.ReadHead(head, first.Id, total)
            ?? SnapshotChain.ReadHead(head, _id, total + 1)
            ?? SnapshotChain.ReadHead([.. head, 0], _id, total + 1)
            ?? SnapshotChain.ReadHead([.. first.Encode(), .. unrelated], _id, total)
            ?? SnapshotChain.ReadHead(unrelated, _id, total / 2);
        rig.Require(wrong is null, "headers count that do not describe their snapshot");
    }

    private async Task CheckSmallFileAsync()
    {
        var disk = new LabDisk(rig);
        var life = new LifeFile(1, 2, new LogIndex(3));
        disk.Files.Write(LifeFile.Name + TemporaryFiles.Suffix, new byte[100]);
        await life.WriteAsync(disk.Disk);
        disk.Restart(losesPower: true);
        rig.Equal("a small file", await LifeFile.ReadAsync(disk.Disk), life);

        var bytes = disk.Files.Read(LifeFile.Name);
        var shorter = bytes[..^1];
        Seal(shorter);
        disk.Files.Write(LifeFile.Name, shorter);
        rig.Equal("one that is too short", await LifeFile.ReadAsync(disk.Disk), default(LifeFile));
        bytes[12]++;
        Seal(bytes);
        disk.Files.Write(LifeFile.Name, bytes);
        await rig.RefusesAsync<ForeignStorageException>(LifeFile.Name, () => LifeFile.ReadAsync(disk.Disk));
    }
}
