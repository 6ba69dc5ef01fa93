using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Storage;

namespace RaftKv.Server;

/// <summary>
/// The segments and the snapshots of a node's first group at one moment, with those of its <see cref="KeptHistory"/>.
/// This only reads, and the node may run meanwhile.
/// </summary>
/// <remarks>
/// <see cref="StoredEntries"/> reads the log from these files, and <see cref="ClassLog"/> replays a class from that.
/// The other tools of this folder work on a directory or a backup by themselves: <see cref="StorageInspection"/>
/// describes it, <see cref="ClusterBackup"/> restores it, <see cref="NodeRepair"/> replaces it, and
/// <see cref="ClusterRecovery"/> makes a cluster of it.
/// </remarks>
internal sealed class StoredFiles : IDisposable
{
    /// <summary>A running node seldom releases a file in the moment in which its directory is opened.</summary>
    private const int Attempts = 10;

    private readonly IDisk? _history;
    private readonly List<Segment> _segments = [];
    private readonly List<SnapshotFile> _held = [];
    private readonly SortedList<LogIndex, Func<Task<SnapshotFile>>> _snapshots = [];

    private StoredFiles(IDisk? history) => _history = history;

    /// <summary>The segments, oldest first.</summary>
    public IReadOnlyList<Segment> Segments => _segments;

    /// <summary>The indexes of the snapshots, in ascending order.</summary>
    public IList<LogIndex> Snapshots => _snapshots.Keys;

    /// <summary>The newest snapshot outside the history; zero if there is none.</summary>
    public LogIndex Newest { get; private set; }

    /// <summary>Takes hold of the node's own files, because it may delete them at any time.</summary>
    /// <param name="data">The data directory. It must not create the files that it opens.</param>
    /// <param name="history">The folder of the history, likewise; <see langword="null"/>: there is none.</param>
    /// <exception cref="IOException">A file cannot be read, or the directory has no log.</exception>
    public static async Task<StoredFiles> OpenAsync(IDisk data, IDisk? history)
    {
        for (var attempt = 0; attempt < Attempts; attempt++)
        {
            var files = new StoredFiles(history);
            var isComplete = false;
            try
            {
                isComplete = await files.TryAddAllAsync(data);
                if (isComplete)
                    return files;
            }
            finally
            {
                if (!isComplete)
                    files.Dispose();
            }
        }

        throw new IOException("The server replaces its files faster than they can be opened. Try again.");
    }

    public bool HasSnapshot(LogIndex index) => _snapshots.ContainsKey(index);

    /// <summary>Reads a snapshot, and those on which it builds, into a new store.</summary>
    /// <exception cref="IOException">A file is damaged or gone, or the class cannot load the state.</exception>
    public async Task<KvStateMachine> RestoreAsync(LogIndex index, IHostedClass? hosted)
    {
        List<SnapshotFile> opened = [];
        try
        {
            var newest = await OpenAsync(index);
            for (var file = newest; !file.IsFull; file = file.Base)
                file.Base = await OpenAsync(file.Header.Base);
            // Without a class, nobody applies a command. The directory may be that of a store beyond the memory.
            var values = hosted is null ? ValueMemory.Discarding() : null;
            var store = new KvStateMachine(new KvOptions { Class = hosted, ValueMemory = values });
            await new SnapshotChain(newest).RestoreAsync(new ReplicaRestore(store.BeginRestore()));
            return store;
        }
        catch (InvalidDataException unreadable)
        {
            throw new IOException(unreadable.Message, unreadable);
        }
        finally
        {
            foreach (var file in opened.Except(_held))
                file.Dispose();
        }

        async Task<SnapshotFile> OpenAsync(LogIndex wanted)
        {
            if (!_snapshots.TryGetValue(wanted, out var open))
                throw new IOException($"The snapshot after entry {wanted} is missing.");
            opened.Add(await open());
            return opened[^1];
        }
    }

    public void Dispose() => _held.ForEach(file => file.Dispose());

    /// <returns>Whether the node has released no file meanwhile.</returns>
    private async Task<bool> TryAddAllAsync(IDisk data)
    {
        var keptNames = await ListHistoryAsync();
        keptNames.ForEach(AddKept);
        var names = await data.ListAsync();
        if (!names.Any(name => SegmentHeader.TryParseName(name, out _)))
            throw new IOException("The directory has no log. Give the DataDirectory of a server.");
        try
        {
            foreach (var name in names)
                await AddOwnAsync(data, name);
        }
        catch (FileNotFoundException)
        {
            return false;
        }

        return (await ListHistoryAsync()).LastOrDefault() == keptNames.LastOrDefault();
    }

    private async Task<List<string>> ListHistoryAsync() => _history is null
        ? []
        : [.. (await _history.ListAsync()).Where(name => HistoryNames.Parse(name) is not null)];

    private void AddKept(string keptName)
    {
        var name = HistoryNames.Parse(keptName)!.Value.Name;
        if (SegmentHeader.TryParseName(name, out var sequence))
            _segments.Add(new Segment(keptName, sequence, () => StorageInspection.ReadAsync(_history!, keptName)));
        else if (SnapshotHeader.TryParseName(name, out var group, out var id) && group == GroupId.First)
            _snapshots[id.Index] = () => SnapshotFile.OpenAsync(_history!, keptName, group, id);
    }

    private async Task AddOwnAsync(IDisk data, string name)
    {
        if (SegmentHeader.TryParseName(name, out var sequence))
        {
            var bytes = await StorageInspection.ReadAsync(data, name);
            _segments.Add(new Segment(name, sequence, () => Task.FromResult(bytes)));
        }
        else if (SnapshotHeader.TryParseName(name, out var group, out var id) && group == GroupId.First)
        {
            Newest = id.Index;
            try
            {
                var file = await SnapshotFile.OpenAsync(data, name, group, id);
                _held.Add(file);
                _snapshots[id.Index] = () => Task.FromResult(file);
            }
            catch (CorruptStorageException damage)
            {
                // An earlier snapshot may lead to the same state.
                _snapshots[id.Index] = () => Task.FromException<SnapshotFile>(damage);
            }
        }
    }

    /// <summary>A file of the log.</summary>
    internal sealed record Segment(string Name, long Sequence, Func<Task<byte[]>> ReadAsync);
}
