using RaftKv.Platform;

namespace RaftKv.Sim;

/// <summary>One of several directories on a disk.</summary>
/// <param name="disk">The disk.</param>
/// <param name="prefix">The beginning of the names of the directory's files.</param>
/// <param name="beforeOpen">Delays the opening of a file.</param>
internal sealed class Subdirectory(IDisk disk, string prefix, Func<Task> beforeOpen) : IDisk
{
    public async ValueTask<IReadOnlyList<string>> ListAsync() =>
    [
        .. (await disk.ListAsync()).Where(name => name.StartsWith(prefix, StringComparison.Ordinal))
            .Select(name => name[prefix.Length..]),
    ];

    public async ValueTask<IDiskFile> OpenAsync(string name)
    {
        await beforeOpen();
        return await disk.OpenAsync(prefix + name);
    }

    public ValueTask RenameAsync(string from, string to) => disk.RenameAsync(prefix + from, prefix + to);

    public ValueTask DeleteAsync(string name) => disk.DeleteAsync(prefix + name);

    public ValueTask FlushDirectoryAsync() => disk.FlushDirectoryAsync();
}
