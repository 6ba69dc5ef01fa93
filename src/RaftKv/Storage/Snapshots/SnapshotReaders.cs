using RaftKv.Consensus;

namespace RaftKv.Storage;

/// <summary>
/// The snapshots that are being sent: one to each follower, and one to a client. They stay, so that nobody has to start
/// over because of somebody else, or because of a newer snapshot.
/// </summary>
/// <param name="mostAdded">See <see cref="Sizes.FilesBehindReader"/>.</param>
internal sealed class SnapshotReaders(int mostAdded)
{
    private readonly SortedDictionary<NodeId, (SnapshotFile File, long At)> _readers = [];
    private long _added;

    /// <summary>The snapshots to keep.</summary>
    public IEnumerable<SnapshotFile> Files =>
        _readers.Values.Where(reader => _added - reader.At <= mostAdded).Select(reader => reader.File);

    /// <summary>Finds the snapshot that a reader is reading.</summary>
    public SnapshotFile? Find(NodeId reader, SnapshotId id) =>
        _readers.TryGetValue(reader, out var found) && found.File.Id == id && _added - found.At <= mostAdded
            ? found.File
            : null;

    /// <summary>Records that a reader has asked for a piece.</summary>
    public void Reads(NodeId reader, SnapshotFile file) => _readers[reader] = (file, _added);

    /// <summary>Keeps the snapshots of readers that only wait for a slow link, or for the rate limit.</summary>
    public void Renew(Func<NodeId, bool> isReading)
    {
        foreach (var (reader, (file, at)) in _readers.ToArray())
        {
            if (_added - at <= mostAdded && isReading(reader))
                Reads(reader, file);
        }
    }

    /// <summary>Records that a reader gets the last piece.</summary>
    public void Ends(NodeId reader) => _readers.Remove(reader);

    /// <summary>Records that some readers will ask for nothing more.</summary>
    public void Forget(Func<NodeId, bool> hasLeft) => _readers.Keys.Where(hasLeft).ToList().ForEach(Ends);

    /// <summary>Records that a file was added.</summary>
    public void Added() => _added++;
}
