using RaftKv.Consensus;

namespace RaftKv.Storage;

/// <summary>The durable snapshot files of one group, with their lengths.</summary>
internal sealed class SnapshotFiles
{
    private readonly List<SnapshotFile> _files = [];

    public IReadOnlyList<SnapshotFile> All => _files;

    /// <summary>The newest one that is not <see cref="SnapshotFile.IsProvisional"/>. Any thread may read it.</summary>
    public SnapshotFile? Newest { get; private set; }

    /// <summary>The newest one that has the whole state.</summary>
    public SnapshotFile? NewestFull => _files.Where(file => file.IsFull).MaxBy(file => file.Id.Index);

    /// <summary>The length of all files.</summary>
    public long Bytes { get; private set; }

    /// <summary>The length of <see cref="Newest"/> and of everything that it builds on.</summary>
    public long ChainBytes { get; private set; }

    public void Add(SnapshotFile file)
    {
        _files.Add(file);
        Bytes += file.Header.FileBytes;
        if (!file.IsProvisional)
            Adopt(file);
    }

    /// <summary>Keeps a file for good, because the core may come to know it.</summary>
    public void Adopt(SnapshotFile file)
    {
        for (var part = file; part is not null; part = part.Base)
            part.IsProvisional = false;
        // The whole state comes after the changes that lead to the same state.
        if (Newest is null || file.Id.Index >= Newest.Id.Index)
            Newest = file;
        MeasureChain();
    }

    public void Remove(SnapshotFile file)
    {
        _files.Remove(file);
        Bytes -= file.Header.FileBytes;
    }

    /// <summary>Sets <see cref="ChainBytes"/>, after a file has got its base.</summary>
    public void MeasureChain()
    {
        ChainBytes = 0;
        for (var file = Newest; file is not null; file = file.Base)
            ChainBytes += file.Header.FileBytes;
    }

    /// <summary>The length of a snapshot's files if <see cref="Newest"/> builds on none of them, else 0.</summary>
    public long BytesIfReplaced(SnapshotId id)
    {
        if (Newest is null || Newest.Id == id || Find(id) is not { } older)
            return 0;
        var files = new SnapshotChain(older).Files;
        return files[0] == new SnapshotChain(Newest).Files[0] ? 0 : files.Sum(file => file.Header.FileBytes);
    }

    /// <summary>Finds a snapshot. If there are two files, it chooses the whole state.</summary>
    public SnapshotFile? Find(SnapshotId id)
    {
        SnapshotFile? found = null;
        foreach (var file in _files)
        {
            if (file.Id == id && (found is null || file.IsFull))
                found = file;
        }

        return found;
    }
}
