namespace RaftKv.Sim.Programs;

/// <summary>Dates each change that a process makes to a file or a name, and tells the process's watchers.</summary>
internal sealed class FileChanges(ProgramProcess process, FileTree tree)
{
    /// <summary>The watchers of folders, by their descriptors.</summary>
    public Dictionary<nint, FileWatcher> Watchers { get; } = [];

    private long NowTicks => process.Clock.GetUtcNow().Ticks - DateTime.UnixEpoch.Ticks;

    public void ContentChanged(OpenFile file)
    {
        file.Attributes.ChangedTicks = NowTicks;
        Notify(file.File.Name, FileWatcher.Modified);
    }

    /// <param name="name">The file or folder that has come or gone.</param>
    /// <param name="change">The bits of <see cref="FileWatcher"/>.</param>
    public void NameChanged(string name, uint change)
    {
        if ((change & FileWatcher.Created) != 0)
            tree.AttributesOf(name).ChangedTicks = NowTicks;
        tree.AttributesOf(Path.GetDirectoryName(name) ?? name).ChangedTicks = NowTicks;
        Notify(name, change);
    }

    private void Notify(string name, uint change)
    {
        foreach (var watcher in Watchers.Values)
            watcher.Notice(name, change);
    }
}
