using RaftKv.Platform;
using RaftKv.Storage;

namespace RaftKv.Sim.Cluster;

/// <summary>A node's directory in which an operator can delete files while the node runs.</summary>
/// <param name="disk">The directory as the process sees it.</param>
/// <param name="content">The same directory as the operator sees it.</param>
/// <param name="size">The size of its disk.</param>
internal sealed class DeletableDirectory(IDisk disk, DataFiles content, DiskSize size) : IDisk, ILossDetector
{
    public ValueTask<IReadOnlyList<string>> ListAsync() => disk.ListAsync();

    public async ValueTask<IDiskFile> OpenAsync(string name) => size.Limit(name, await disk.OpenAsync(name));

    public ValueTask RenameAsync(string from, string to) => disk.RenameAsync(from, to);

    public ValueTask DeleteAsync(string name) => disk.DeleteAsync(name);

    public ValueTask FlushDirectoryAsync() => disk.FlushDirectoryAsync();

    public ValueTask<string?> FindLostAsync(IReadOnlyList<(string Name, long Bytes)> files) =>
        new(files.FirstOrDefault(file => !content.Has(file.Name) || content.LengthOf(file.Name) < file.Bytes).Name);
}
