using RaftKv.Hosting.Disk;
using RaftKv.Node.Startup;

namespace RaftKv.Node.Commands;

/// <summary>The place of a backup that an offline command writes.</summary>
internal sealed class NewBackupFile
{
    /// <exception cref="UsageException">The directory is missing, or the name is taken.</exception>
    public NewBackupFile(string path)
    {
        if (path.Length == 0)
            throw new UsageException("The name of the new backup is empty.");
        // That file may be the last backup.
        if (System.IO.Path.Exists(path))
            throw new UsageException($"{path} exists already. Name a new file.");
        var file = new FileInfo(path);
        if (file.Directory is not { Exists: true } directory)
            throw new UsageException($"The directory {file.DirectoryName} does not exist.");
        Path = path;
        Name = file.Name;
        Directory = new PlainFiles(directory.FullName, isReadOnly: false);
    }

    /// <summary>The path as the operator has written it.</summary>
    public string Path { get; }

    public string Name { get; }

    public PlainFiles Directory { get; }
}
