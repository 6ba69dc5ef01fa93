using RaftKv.Consensus;
using RaftKv.Platform;

namespace RaftKv.Storage;

/// <summary>The <see cref="SpillFile"/>s of one group, oldest first. Only reads may overlap other calls.</summary>
internal sealed class SpillStore(IDisk disk, GroupId group, Sizes sizes)
{
    private readonly List<SpillFile> _files = [];
    private readonly List<string> _undeleted = [];

    /// <summary>The length of all files.</summary>
    public long Bytes => _files.Sum(file => file.Bytes);

    /// <summary>Whether a deletion has failed.</summary>
    public bool HasUndeleted => _undeleted.Count > 0;

    /// <summary>Adds the entries after the last one.</summary>
    /// <param name="entries">The entries of one record.</param>
    /// <param name="fileBytes">The length at which a file is complete.</param>
    public async ValueTask AppendAsync(LogEntry[] entries, long fileBytes)
    {
        if (_files.Count == 0 || _files[^1].Bytes >= fileBytes)
        {
            await FlushAsync();
            var name = SpillFile.NameFor(group, entries[0]);
            _undeleted.Remove(name);
            _files.Add(new SpillFile(await disk.OpenAsync(name), name));
        }

        _files[^1].Append(entries);
        if (_files[^1].UnflushedBytes >= sizes.UnflushedBytes)
            await FlushAsync();
    }

    /// <inheritdoc cref="SpillFile.FlushAsync"/>
    public ValueTask FlushAsync() => _files.Count > 0 ? _files[^1].FlushAsync() : default;

    /// <summary>Reads a stored entry, and some after it.</summary>
    public ValueTask<ReadOnlyMemory<LogEntry>> ReadAsync(LogIndex from) =>
        _files.First(file => file.LastIndex >= from).ReadAsync(from);

    /// <summary>The last entry to delete, so that the other files have at most so many bytes; zero: none.</summary>
    public LogIndex LastBeyond(long mostBytes)
    {
        var bytes = 0L;
        foreach (var file in Enumerable.Reverse(_files))
        {
            bytes += file.Bytes;
            if (bytes > mostBytes)
                return file.LastIndex;
        }

        return LogIndex.Zero;
    }

    /// <summary>Whether a file has no entry after this one.</summary>
    public bool HasFileThrough(LogIndex index) => _files.Count > 0 && _files[0].LastIndex <= index;

    /// <summary>Deletes the files that have no entry after this one.</summary>
    public async ValueTask DeleteThroughAsync(LogIndex index)
    {
        while (HasFileThrough(index))
        {
            var file = _files[0];
            _files.RemoveAt(0);
            file.Dispose();
            await TryDeleteAsync(file.Name);
        }
    }

    /// <summary>Deletes the files whose deletion has failed. Nobody reads them, so that was no fault.</summary>
    public async Task RetryDeletionsAsync()
    {
        var names = _undeleted.ToArray();
        _undeleted.Clear();
        foreach (var name in names)
            await TryDeleteAsync(name);
    }

    private async Task TryDeleteAsync(string name)
    {
        try
        {
            await disk.DeleteAsync(name);
        }
        catch (IOException failure) when (!LostFileException.IsCauseOf(failure))
        {
            _undeleted.Add(name);
        }
    }
}
