using RaftKv.Consensus;
using RaftKv.Sim.World;
using RaftKv.Storage;

namespace RaftKv.Sim.Cluster;

/// <summary>A <see cref="Subdirectory"/> as an operator changes it by hand. Each change is durable at once.</summary>
/// <param name="volume">The disk.</param>
/// <param name="directory">The name of the directory.</param>
internal sealed class DataFiles(SimVolume volume, string directory)
{
    private readonly string _prefix = Subdirectory.PrefixOf(directory);

    public IReadOnlyList<string> Names => Subdirectory.NamesIn(_prefix, volume.Files.Keys);

    /// <summary>The names of the log's files and of the snapshots.</summary>
    public string[] DataNames =>
    [
        .. Names.Where(
            name => SnapshotHeader.TryParseName(name, out _, out _) || SegmentHeader.TryParseName(name, out _)),
    ];

    /// <summary>The names of the log's files.</summary>
    public string[] LogNames => [.. Names.Where(name => SegmentHeader.TryParseName(name, out _))];

    /// <summary>Where the last valid batch of a log file lies; both are 0 if the file has none.</summary>
    public static (int Start, int End) LastBatchIn(string name, byte[] file)
    {
        if (!SegmentHeader.TryParseName(name, out var sequence))
            return (0, 0);
        var header = SegmentHeader.Decode(file, name, sequence, SegmentHeader.OwnerOf(file, name), out var checksum);
        var batches = StoredBatch.ReadAll(file, header, checksum);
        return batches.Select(batch => ((int)batch.Header.Offset, (int)batch.Header.End)).LastOrDefault();
    }

    /// <summary>Whether a file exists, and a power loss would leave it as it is.</summary>
    public bool IsDurable(string name) => volume.IsDurable(_prefix + name);

    /// <inheritdoc cref="SimVolume.IsHeld"/>
    public bool IsHeld(string name) => volume.IsHeld(_prefix + name);

    /// <inheritdoc cref="SimVolume.RefuseDeletion"/>
    public IOException RefuseDeletion(string name) => volume.RefuseDeletion(_prefix + name);

    /// <summary>Lists the snapshots of a group that need no other file, and that the node has not given up.</summary>
    public List<SnapshotId> WholeSnapshotsOf(GroupId group)
    {
        List<SnapshotId> whole = [];
        foreach (var name in Names)
        {
            if (SnapshotHeader.TryParseName(name, out _, out var id) && name == SnapshotHeader.FileName(group, id)
                && !volume.Files[_prefix + name].HasOutlivedDeletion)
                whole.Add(id);
        }

        return whole;
    }

    public bool Has(string name) => volume.Files.ContainsKey(_prefix + name);

    public int LengthOf(string name) => volume.Files[_prefix + name].Length;

    public byte[] Read(string name)
    {
        var file = volume.Files[_prefix + name];
        var bytes = new byte[file.Length];
        file.Read(0, bytes);
        return bytes;
    }

    public void Write(string name, byte[] bytes)
    {
        volume.Delete(_prefix + name);
        var file = volume.OpenOrCreate(_prefix + name);
        file.Write(0, bytes);
        file.Flush();
        volume.FlushDirectory();
    }

    public void Delete(string name)
    {
        volume.Delete(_prefix + name);
        volume.FlushDirectory();
    }

    /// <summary>Moves a file to another directory. A process that has opened it goes on writing to it.</summary>
    public void MoveTo(DataFiles other, string name)
    {
        volume.Rename(_prefix + name, other._prefix + name);
        volume.FlushDirectory();
    }

    /// <summary>Replaces the content of another directory.</summary>
    public void CopyTo(DataFiles other)
    {
        foreach (var name in other.Names)
            other.Delete(name);
        foreach (var name in Names)
            other.Write(name, Read(name));
    }
}
