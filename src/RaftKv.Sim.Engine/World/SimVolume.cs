namespace RaftKv.Sim.World;

/// <summary>
/// The files on the disk of a node, and their names. They survive a crash of the process completely. A power loss loses
/// any combination of changes that were not flushed: sectors of files, and names that were created, changed or deleted.
/// </summary>
internal sealed class SimVolume
{
    private readonly List<NameChange> _unflushed = [];
    private readonly SortedDictionary<string, SimFile> _durable = new(StringComparer.Ordinal);
    private SortedDictionary<string, SimFile> _names = new(StringComparer.Ordinal);

    /// <summary>The present faults of the disk.</summary>
    public DiskFaults Faults { get; } = new();

    /// <summary>The files that programs see, in ordinal order of their names.</summary>
    public IReadOnlyDictionary<string, SimFile> Files => _names;

    /// <summary>How often a file was created, renamed or deleted.</summary>
    public int NameChanges { get; private set; }

    /// <summary>The total length of all files, in bytes.</summary>
    public long UsedBytes
    {
        get
        {
            var bytes = 0L;
            foreach (var file in _names.Values)
                bytes += file.Length;
            return bytes;
        }
    }

    /// <summary>Names what a power loss could remove now; empty if everything is flushed.</summary>
    public string Unflushed
    {
        get
        {
            const int Named = 6;
            var changes = _names.Values.Where(file => file.UnflushedSectors > 0)
                .Select(file => $"{Sectors(file.UnflushedSectors)} of {file.Name}")
                .Concat(_unflushed.Select(change => $"the name {change.To ?? change.From}").Distinct()).ToArray();
            var more = changes.Length > Named ? $" and {changes.Length - Named} more" : "";
            return string.Join(", ", changes.Take(Named)) + more;

            static string Sectors(int count) => count == 1 ? "1 sector" : $"{count} sectors";
        }
    }

    /// <summary>Whether a file exists, and a power loss would keep its name and its content.</summary>
    public bool IsDurable(string name) =>
        _names.GetValueOrDefault(name) is { UnflushedSectors: 0 } file && _durable.GetValueOrDefault(name) == file;

    /// <summary>Whether a file exists, and is one of the <see cref="DiskFaults.HeldFiles"/>.</summary>
    public bool IsHeld(string name) => _names.TryGetValue(name, out var file) && Faults.HeldFiles.Contains(file);

    /// <summary>Records an attempt to delete a held file, and returns its error.</summary>
    public IOException RefuseDeletion(string name)
    {
        _names[name].HasOutlivedDeletion = true;
        return InjectedFaultException.RefusedDeletion(name);
    }

    public SimFile OpenOrCreate(string name)
    {
        if (_names.TryGetValue(name, out var file))
            return file;
        file = new SimFile(name);
        Change(new NameChange(null, name, file));
        return file;
    }

    /// <summary>Adds a file as if it had been on the disk from the start: no power loss takes it away.</summary>
    public void Install(string name, ReadOnlySpan<byte> content)
    {
        var file = new SimFile(name);
        file.Write(0, content);
        file.Flush();
        _names[name] = file;
        _durable[name] = file;
    }

    /// <param name="from">The old name.</param>
    /// <param name="to">The new name.</param>
    /// <param name="joinsPrevious">Whether a power loss keeps or loses it together with the previous change.</param>
    public void Rename(string from, string to, bool joinsPrevious = false)
    {
        if (!_names.TryGetValue(from, out var file))
            throw new FileNotFoundException($"There is no file {from}.", from);
        Change(new NameChange(from, to, file, joinsPrevious));
    }

    public void Delete(string name)
    {
        if (_names.TryGetValue(name, out var file))
            Change(new NameChange(name, null, file));
    }

    public void FlushDirectory()
    {
        foreach (var change in _unflushed)
            change.Apply(_durable);
        _unflushed.Clear();
    }

    /// <summary>Simulates a power loss. No process may be using the disk.</summary>
    public void LosePower(IDecisions decisions)
    {
        Faults.HeldFiles.Clear();
        KeepSomeChanges(_durable, decisions);
        _unflushed.Clear();
        _names = new SortedDictionary<string, SimFile>(_durable, StringComparer.Ordinal);
        foreach (var (name, file) in _names)
        {
            file.Name = name;
            file.LosePower(decisions);
        }
    }

    /// <summary>The files that a power loss would leave. The disk stays as it is. Only read the result.</summary>
    public IReadOnlyDictionary<string, SimFile> AfterPowerLoss(IDecisions decisions)
    {
        var names = new SortedDictionary<string, SimFile>(_durable, StringComparer.Ordinal);
        KeepSomeChanges(names, decisions);
        foreach (var (name, file) in names.ToArray())
            names[name] = file.AfterPowerLoss(decisions);
        return names;
    }

    /// <summary>Replaces the disk with an empty one.</summary>
    public void Wipe()
    {
        _unflushed.Clear();
        _durable.Clear();
        _names.Clear();
    }

    private void KeepSomeChanges(SortedDictionary<string, SimFile> names, IDecisions decisions)
    {
        var isKept = false;
        foreach (var change in _unflushed)
        {
            if (!change.JoinsPrevious)
                isKept = decisions.Choose("name", 2) == 0;
            if (isKept)
                change.Apply(names);
        }
    }

    private void Change(in NameChange change)
    {
        NameChanges++;
        change.Apply(_names);
        if (change.To is { } name)
            change.File.Name = name;
        _unflushed.Add(change);
    }

    private readonly record struct NameChange(string? From, string? To, SimFile File, bool JoinsPrevious = false)
    {
        public void Apply(SortedDictionary<string, SimFile> names)
        {
            if (From is not null && names.GetValueOrDefault(From) == File)
                names.Remove(From);
            if (To is not null)
                names[To] = File;
        }
    }
}
