using RaftKv.Platform;

namespace RaftKv.Storage;

/// <summary>
/// A directory that knows which segments and snapshots it must have: those that were opened or renamed here, and not
/// deleted here. Once one is lost, each operation throws a <see cref="LostFileException"/>, so the rest stays as it is.
/// </summary>
/// <param name="disk">The directory. Only an <see cref="ILossDetector"/> can show a loss.</param>
/// <param name="lost">Called once, before any operation throws that exception.</param>
internal sealed class GuardedDisk(IDisk disk, Action<LostFileException> lost) : IDisk
{
    private readonly SortedDictionary<string, IDiskFile> _files = new(StringComparer.Ordinal);
    private string? _lost;

    /// <summary>Looks for a loss.</summary>
    public async Task CheckAsync()
    {
        if (_lost is not null || disk is not ILossDetector detector)
            return;
        var needed = _files.Where(file => NewStorage.IsData(file.Key)).ToList();
        if (await detector.FindLostAsync(needed.ConvertAll(file => (file.Key, file.Value.Length))) is not { } name)
            return;
        // The caller may be in the middle of a replica's turn.
        await Task.Yield();
        var isStillNeeded = _files.TryGetValue(name, out var present) && needed.Contains(new(name, present));
        if (_lost is not null || !isStillNeeded)
            return;
        _lost = name;
        lost(new LostFileException(name));
    }

    public ValueTask<IReadOnlyList<string>> ListAsync() => RunAsync(disk.ListAsync);

    public async ValueTask<IDiskFile> OpenAsync(string name)
    {
        // Each new file begins under such a name, and none may appear in a directory that somebody has emptied.
        if (name.EndsWith(TemporaryFiles.Suffix, StringComparison.Ordinal))
            await CheckAsync();
        var file = await RunAsync(() => disk.OpenAsync(name));
        // Opening a lost file creates an empty one, whose length must not count.
        if (!NewStorage.IsData(name) || !_files.ContainsKey(name))
            _files[name] = file;
        return file;
    }

    public async ValueTask RenameAsync(string from, string to)
    {
        _files.Remove(from, out var file);
        _files.Remove(to);
        await RunAsync(() => disk.RenameAsync(from, to));
        if (file is not null)
            _files[to] = file;
    }

    public ValueTask DeleteAsync(string name)
    {
        _files.Remove(name);
        return RunAsync(() => disk.DeleteAsync(name));
    }

    public ValueTask FlushDirectoryAsync() => RunAsync(disk.FlushDirectoryAsync);

    private async ValueTask RunAsync(Func<ValueTask> operation)
    {
        ThrowIfLost();
        try
        {
            await operation();
        }
        catch (IOException)
        {
            await ThrowIfLostNowAsync();
            throw;
        }
    }

    private async ValueTask<T> RunAsync<T>(Func<ValueTask<T>> operation)
    {
        ThrowIfLost();
        try
        {
            return await operation();
        }
        catch (IOException)
        {
            await ThrowIfLostNowAsync();
            throw;
        }
    }

    /// <summary>A snapshot or a new segment may meet a deleted directory before the next check does.</summary>
    private async Task ThrowIfLostNowAsync()
    {
        await CheckAsync();
        ThrowIfLost();
    }

    private void ThrowIfLost()
    {
        if (_lost is not null)
            throw new LostFileException(_lost);
    }
}
