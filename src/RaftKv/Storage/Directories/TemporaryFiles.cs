using RaftKv.Platform;

namespace RaftKv.Storage;

/// <summary>
/// Temporary files. A file is written and flushed under a name that ends in <see cref="Suffix"/> and renamed after
/// that. So every file with a final name is complete, and leftovers can be deleted.
/// </summary>
internal static class TemporaryFiles
{
    public const string Suffix = ".tmp";

    /// <summary>Deletes the temporary files that a crash has left, if they are <see cref="OwnFiles"/>.</summary>
    public static async Task DeleteAsync(IDisk disk, IReadOnlyList<string> names)
    {
        foreach (var name in names)
        {
            if (name.EndsWith(Suffix, StringComparison.Ordinal) && OwnFiles.Include(name))
                await disk.DeleteAsync(name);
        }
    }
}
