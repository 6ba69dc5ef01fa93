using RaftKv.Diagnostics;
using RaftKv.Platform;

namespace RaftKv.Storage;

/// <summary>
/// A directory that deletes a file later if another program holds it open, as backup programs and virus scanners do on
/// Windows. Callers see such a file as deleted. A crash brings it back, like any deletion that was not flushed.
/// </summary>
/// <remarks>No segment is deleted while an earlier one waits, because recovery takes a gap for damage.</remarks>
internal sealed class DeferredDeletions(IDisk disk) : IDisk
{
    /// <summary>The files whose first deletion is under way.</summary>
    private readonly List<string> _deleting = [];

    /// <summary>The files that wait for <see cref="RetryAsync"/>, in the order of their deletions.</summary>
    private readonly List<string> _waiting = [];
    private Task _retry = Task.CompletedTask;

    /// <summary>Raised when a file begins to wait.</summary>
    public event Action? Deferred;

    /// <summary>The files that are still to be deleted. The first one was held at the last attempt.</summary>
    public IReadOnlyList<string> Waiting => _waiting;

    public async ValueTask<IReadOnlyList<string>> ListAsync() => [.. (await disk.ListAsync()).Except(_waiting)];

    public ValueTask<IDiskFile> OpenAsync(string name) => IsDeleted(name) ? OpenAgainAsync(name) : disk.OpenAsync(name);

    public ValueTask RenameAsync(string from, string to) =>
        IsDeleted(to) ? ReplaceAsync(from, to) : disk.RenameAsync(from, to);

    public async ValueTask DeleteAsync(string name)
    {
        if (IsSegment(name) && _waiting.Exists(IsSegment))
        {
            Defer(name);
            await RetryAsync();
            return;
        }

        _deleting.Add(name);
        var isDeleted = await TryDeleteAsync(name);
        // Meanwhile, a new file may have got the name.
        var isStillUnwanted = _deleting.Remove(name);
        if (!isDeleted && isStillUnwanted)
            Defer(name);
    }

    public ValueTask FlushDirectoryAsync() => disk.FlushDirectoryAsync();

    /// <summary>Deletes the waiting files that are no longer held.</summary>
    public Task RetryAsync() => _retry.IsCompleted ? _retry = DeleteWaitingAsync() : _retry;

    /// <summary>Requires that no file with a prefix waits any longer.</summary>
    /// <exception cref="IOException">Such a file is still held.</exception>
    public async Task RequireDeletedAsync(string prefix)
    {
        if (FindWaiting() is not null)
            await RetryAsync();
        if (FindWaiting() is { } held)
            throw new IOException($"{held} must be deleted first, but another program holds it open.");

        string? FindWaiting() => _waiting.Find(name => name.StartsWith(prefix, StringComparison.Ordinal));
    }

    private static bool IsSegment(string name) => SegmentHeader.TryParseName(name, out _);

    private bool IsDeleted(string name) => _waiting.Contains(name) || _deleting.Contains(name);

    private void Defer(string name)
    {
        if (_waiting.Contains(name))
            return;
        _waiting.Add(name);
        Deferred?.Invoke();
    }

    private async Task DeleteWaitingAsync()
    {
        var isSegmentHeld = false;
        foreach (var name in _waiting.ToArray())
        {
            var isSegment = IsSegment(name);
            if (isSegment && isSegmentHeld)
                continue;
            if (!await TryDeleteAsync(name))
            {
                isSegmentHeld |= isSegment;
                continue;
            }

            if (isSegment)
            {
                Moments.Reach(Moment.SegmentDeleted);
                await disk.FlushDirectoryAsync();
            }

            _waiting.Remove(name);
        }
    }

    private async ValueTask<bool> TryDeleteAsync(string name)
    {
        try
        {
            await disk.DeleteAsync(name);
            return true;
        }
        catch (IOException failure) when (SharingViolation.IsCauseOf(failure))
        {
            return false;
        }
    }

    /// <summary>Empties the old file, because the caller expects a new one.</summary>
    private async ValueTask<IDiskFile> OpenAgainAsync(string name)
    {
        await CancelDeletionAsync(name);
        var file = await disk.OpenAsync(name);
        file.SetLength(0);
        return file;
    }

    private async ValueTask ReplaceAsync(string from, string to)
    {
        await CancelDeletionAsync(to);
        await disk.RenameAsync(from, to);
    }

    /// <summary>Keeps a retry from deleting the new file that gets the name of an old one.</summary>
    private async Task CancelDeletionAsync(string name)
    {
        while (!_retry.IsCompleted)
            await _retry;
        _waiting.Remove(name);
        _deleting.Remove(name);
    }
}
