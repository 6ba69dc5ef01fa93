using RaftKv.Platform;

namespace RaftKv.Sim.Cluster;

/// <summary>One of several directories on a disk. The names of its files have a prefix, except in the root.</summary>
/// <param name="disk">The disk.</param>
/// <param name="directory">The name of the directory.</param>
/// <param name="beforeOpen">Delays the opening of a file.</param>
internal sealed class Subdirectory(IDisk disk, string directory, Func<Task> beforeOpen) : IDisk
{
    public const string Root = "data";

    private const char Separator = '+';

    private readonly string _prefix = PrefixOf(directory);

    public static string PrefixOf(string directory) => directory == Root ? "" : directory + Separator;

    /// <summary>The names in the directory with a prefix, from the names on the whole disk.</summary>
    public static List<string> NamesIn(string prefix, IEnumerable<string> names)
    {
        List<string> inside = [];
        foreach (var name in names)
        {
            if (name.StartsWith(prefix, StringComparison.Ordinal) && !name.AsSpan(prefix.Length).Contains(Separator))
                inside.Add(name[prefix.Length..]);
        }

        return inside;
    }

    public async ValueTask<IReadOnlyList<string>> ListAsync() => NamesIn(_prefix, await disk.ListAsync());

    public async ValueTask<IDiskFile> OpenAsync(string name)
    {
        await beforeOpen();
        return await disk.OpenAsync(_prefix + name);
    }

    public ValueTask RenameAsync(string from, string to) => disk.RenameAsync(_prefix + from, _prefix + to);

    public ValueTask DeleteAsync(string name) => disk.DeleteAsync(_prefix + name);

    public ValueTask FlushDirectoryAsync() => disk.FlushDirectoryAsync();
}
