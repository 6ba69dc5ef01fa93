using RaftKv.Diagnostics;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>
/// The open files of a process, and the effects of the disk's faults on them. The methods return what the system calls
/// return: -1 after an error, which <see cref="SystemError"/> then holds.
/// </summary>
internal sealed class ProcessFiles(ProgramProcess process, FileTree tree)
{
    private const int Create = 0x20;
    private const int Exclusive = 0x40;
    private const int Truncate = 0x80;
    private const int Synchronous = 0x100;
    private const int AccessMode = 0x3;

    /// <summary>A file is one array of whole sectors.</summary>
    private const long LargestFile = (1L << 31) - SimFile.SectorBytes;

    /// <summary>A process that is about to end may still finish the flushes that it has queued.</summary>
    private const int MostFlushesAfterFailure = 10;

    private readonly Dictionary<nint, OpenFile> _open = [];
    private readonly Dictionary<nint, Queue<string>> _listings = [];
    private readonly HashSet<nint> _folders = [];
    private readonly FileChanges _changes = new(process, tree);
    private int? _flushesAfterFailure;

    public FileTree Tree { get; } = tree;

    /// <summary>The folder to which relative paths refer.</summary>
    public string WorkingFolder { get; set; } = process.Host.Code.Folder;

    /// <summary>The watchers of folders, by their descriptors.</summary>
    public Dictionary<nint, FileWatcher> Watchers => _changes.Watchers;

    /// <summary>The descriptors of <c>/dev/null</c>.</summary>
    public HashSet<nint> NullDevices { get; } = [];

    private DiskFaults Faults => Tree.Volume.Faults;

    public OpenFile? Find(nint descriptor) => _open.GetValueOrDefault(descriptor);

    /// <summary>Returns the name of a path on the disk.</summary>
    public string NameOf(string path)
    {
        var name = Tree.NameOf(Path.GetFullPath(path, WorkingFolder));
        return name.Length > 1 ? name.TrimEnd('/') : name;
    }

    /// <summary>Opens or creates a file.</summary>
    /// <returns>Its descriptor; -1 after an error.</returns>
    public nint Open(string path, int flags)
    {
        var name = NameOf(path);
        if (Tree.IsFolder(name) && (flags & (Create | Exclusive)) == (Create | Exclusive))
            return SystemError.Set(SystemError.Exists);
        if (Tree.IsFolder(name))
            return SystemError.Set((flags & AccessMode) == 0 ? SystemError.AccessDenied : SystemError.IsADirectory);
        if (name == ProgramAssertions.FileName)
            return Add(new OpenFile(new SimFile(name), new FileAttributes(0), isSynchronous: false));
        Tree.Adopt(name);
        var file = Tree.Find(name);
        if (file is null)
        {
            if ((flags & Create) == 0 || !Tree.HasParent(name))
                return Missing(name);
            if (ChangeNames() < 0)
                return -1;
            file = Tree.Create(name);
            _changes.NameChanged(name, FileWatcher.Created);
        }
        else if ((flags & (Create | Exclusive)) == (Create | Exclusive))
        {
            return SystemError.Set(SystemError.Exists);
        }
        else if ((flags & AccessMode) != 0 && Faults.IsReadOnly)
        {
            return Fail(SystemError.ReadOnly);
        }

        var opened = new OpenFile(file, Tree.AttributesOf(file), (flags & Synchronous) != 0)
        {
            IsReadOnly = (flags & AccessMode) == 0,
            IsWriteOnly = (flags & AccessMode) == 1,
        };
        if ((flags & Truncate) != 0 && file.Length > 0)
        {
            file.SetLength(0);
            _changes.ContentChanged(opened);
        }

        return Add(opened);
    }

    /// <summary>Opens a folder, which can then be flushed.</summary>
    public nint OpenFolder()
    {
        var descriptor = process.NextDescriptor();
        _folders.Add(descriptor);
        return descriptor;
    }

    public bool IsFolder(nint descriptor) => _folders.Contains(descriptor);

    public bool Close(nint descriptor)
    {
        if (_folders.Remove(descriptor) || Watchers.Remove(descriptor))
            return true;
        if (!_open.Remove(descriptor, out var file))
            return false;
        file.Unlock();
        return true;
    }

    /// <summary>Gives up the locks of a process that has ended.</summary>
    public void CloseAll()
    {
        foreach (var descriptor in _open.Keys.ToArray())
            Close(descriptor);
    }

    public int Read(OpenFile file, long offset, Span<byte> destination)
    {
        if (file.IsWriteOnly)
            return SystemError.Set(SystemError.BadDescriptor);
        Hang();
        if (Faults.NextReadFails)
        {
            Faults.NextReadFails = false;
            return Fail(SystemError.InputOutput);
        }

        return file.File.Read(offset, destination);
    }

    public int Write(OpenFile file, long offset, ReadOnlySpan<byte> data)
    {
        process.ThrowIfEnded();
        if (file.IsReadOnly)
            return SystemError.Set(SystemError.BadDescriptor);
        if (file.File.Name == ProgramAssertions.FileName)
        {
            Witness.Current.Assertions.Write(process, data);
            return data.Length;
        }

        Hang();
        if (offset + data.Length > LargestFile)
            return TooLarge();
        if (SetLengthProblem(file, offset + data.Length) is { } problem)
            return Fail(problem);
        if (Faults.NextWriteFails)
        {
            Faults.NextWriteFails = false;
            file.File.Write(offset, data[..(data.Length / 2)]);
            return Fail(SystemError.InputOutput);
        }

        RunValues.Record(process, "writes", data);
        file.File.Write(offset, data);
        _changes.ContentChanged(file);
        return file.IsSynchronous && Flush(file) < 0 ? -1 : data.Length;
    }

    public int SetLength(OpenFile file, long length)
    {
        process.ThrowIfEnded();
        if (file.IsReadOnly)
            return SystemError.Set(SystemError.InvalidArgument);
        if (length > LargestFile)
            return TooLarge();
        if (SetLengthProblem(file, length) is { } problem)
            return Fail(problem);
        file.File.SetLength(length);
        _changes.ContentChanged(file);
        return 0;
    }

    /// <summary>Checks that a file can grow. As on Linux, .NET's preallocation leaves its length as it is.</summary>
    public int Preallocate(OpenFile file, long length) =>
        SetLengthProblem(file, length) is { } problem ? Fail(problem) : 0;

    /// <summary>
    /// Makes a file durable, and all changes of names before it: the journal of a Linux file system contains them in
    /// order.
    /// </summary>
    public int Flush(OpenFile file)
    {
        process.ThrowIfEnded();
        process.Sleep(
            Math.Max(process.Host.DiskLatency().Ticks, Faults.FlushesHangUntilTicks - process.Scheduler.NowTicks));
        Hang();
        var sectors = file.File.UnflushedSectors;
        if (Faults.NextFlushFails)
        {
            Faults.NextFlushFails = false;
            Tell("fail to flush", file, sectors);
            file.File.FailFlush();
            // The file of a health check holds no data, so a server need only report its error.
            if (!file.File.Name.EndsWith("/probe.tmp", StringComparison.Ordinal))
                _flushesAfterFailure ??= 0;
            return Fail(SystemError.InputOutput);
        }

        Tell("flush", file, sectors);
        if (process.Host.Options.MustEndAfterFailedFlush && ++_flushesAfterFailure > MostFlushesAfterFailure)
            process.Scheduler.Fail(process.Loop, new InvariantViolationException(
                "a server stops when its disk fails",
                $"the process kept running, and flushed {_flushesAfterFailure} times after a failed flush"));
        file.File.Flush();
        Tree.Volume.FlushDirectory();
        return 0;
    }

    /// <summary>Makes all changes of names durable.</summary>
    public int FlushNames()
    {
        if (ChangeNames() < 0)
            return -1;
        process.Sleep(process.Host.DiskLatency().Ticks);
        Tree.Volume.FlushDirectory();
        return 0;
    }

    public int Delete(string name)
    {
        Tree.Adopt(name);
        if (Tree.Find(name) is null)
            return Tree.IsFolder(name) ? SystemError.Set(SystemError.IsADirectory) : Missing(name);
        if (ChangeNames() < 0)
            return -1;
        Tree.Delete(name);
        _changes.NameChanged(name, FileWatcher.Deleted);
        return 0;
    }

    public int Rename(string from, string to)
    {
        Tree.Adopt(from);
        Tree.Adopt(to);
        if (!Tree.HasParent(from))
            return Missing(from);
        if (!Tree.HasParent(to))
            return Missing(to);
        if (Tree.Find(from) is null && !Tree.IsFolder(from))
            return Missing(from);
        if (RenameOverExisting(from, to) is { } result)
            return result;
        if (Tree.IsFolder(to))
            return SystemError.Set(Tree.Find(from) is null ? SystemError.NotEmpty : SystemError.IsADirectory);
        if (ChangeNames() < 0)
            return -1;
        var ofFolder = Tree.Find(from) is null ? FileWatcher.OfFolder : 0;
        Tree.Rename(from, to);
        _changes.NameChanged(from, FileWatcher.MovedFrom | ofFolder);
        _changes.NameChanged(to, FileWatcher.MovedTo | ofFolder);
        return 0;
    }

    public int CreateFolder(string name)
    {
        if (Tree.IsFolder(name) || Tree.IsFile(name))
            return SystemError.Set(SystemError.Exists);
        if (!Tree.HasParent(name))
            return Missing(name);
        if (ChangeNames() < 0)
            return -1;
        Tree.CreateFolder(name);
        _changes.NameChanged(name, FileWatcher.Created | FileWatcher.OfFolder);
        return 0;
    }

    public int DeleteFolder(string name)
    {
        Tree.Adopt(name);
        if (!Tree.IsFolder(name))
            return NoFolder(name);
        if (name == "/")
            return SystemError.Set(SystemError.Busy);
        if (Tree.List(name).Any())
            return SystemError.Set(SystemError.NotEmpty);
        if (ChangeNames() < 0)
            return -1;
        Tree.DeleteFolder(name);
        _changes.NameChanged(name, FileWatcher.Deleted | FileWatcher.OfFolder);
        return 0;
    }

    public nint OpenListing(string name)
    {
        if (!Tree.IsFolder(name))
        {
            NoFolder(name);
            return 0;
        }

        // Linux promises no order.
        var names = Tree.List(name).OrderBy(_ => process.Entropy.Choose("order", int.MaxValue));
        var handle = process.NextDescriptor();
        _listings.Add(handle, new Queue<string>(["./", "../", .. names]));
        return handle;
    }

    public Queue<string>? Listing(nint handle) => _listings.GetValueOrDefault(handle);

    public bool CloseListing(nint handle) => _listings.Remove(handle);

    /// <summary>The disk has no hard links. .NET copies the file then, as on other such file systems.</summary>
    public int Link(string from, string to)
    {
        Tree.Adopt(from);
        Tree.Adopt(to);
        if (Tree.Find(from) is null && !Tree.IsFolder(from))
            return Missing(from);
        if (!Tree.HasParent(to))
            return Missing(to);
        var isTaken = Tree.Find(to) is not null || Tree.IsFolder(to);
        return SystemError.Set(isTaken ? SystemError.Exists : SystemError.NotPermitted);
    }

    /// <summary>Handles a new name that exists, or lies in the old one. A folder replaces an empty one.</summary>
    /// <returns>The result of the rename; null if it goes on.</returns>
    private int? RenameOverExisting(string from, string to)
    {
        if (from == to)
            return 0;
        if (to.StartsWith(from + "/", StringComparison.Ordinal))
            return SystemError.Set(SystemError.InvalidArgument);
        if (from.StartsWith(to + "/", StringComparison.Ordinal))
            return SystemError.Set(SystemError.NotEmpty);
        if (Tree.IsFolder(from) && Tree.Find(to) is not null)
            return SystemError.Set(SystemError.NotADirectory);
        return Tree.IsFolder(from) && Tree.IsFolder(to) && DeleteFolder(to) < 0 ? -1 : null;
    }

    private static int TooLarge()
    {
        Unsupported.Note("files of 2 GiB or more", "Let a setting make the file smaller in tests.");
        return SystemError.Set(SystemError.FileTooLarge);
    }

    private int Missing(string name) => SystemError.Set(Tree.ErrorOfMissing(name));

    private int NoFolder(string name) =>
        Tree.Find(name) is null ? Missing(name) : SystemError.Set(SystemError.NotADirectory);

    private nint Add(OpenFile file)
    {
        var descriptor = process.NextDescriptor();
        _open.Add(descriptor, file);
        return descriptor;
    }

    /// <summary>Reports an error of the disk to the program.</summary>
    private int Fail(int error)
    {
        Faults.Reported?.Invoke();
        return SystemError.Set(error);
    }

    private int ChangeNames()
    {
        process.ThrowIfEnded();
        Hang();
        if (Faults.IsReadOnly)
            return Fail(SystemError.ReadOnly);
        if (!Faults.NextNameOperationFails)
            return 0;
        Faults.NextNameOperationFails = false;
        return Fail(SystemError.InputOutput);
    }

    private int? SetLengthProblem(OpenFile file, long length)
    {
        if (Faults.IsReadOnly)
            return SystemError.ReadOnly;
        var growth = length - file.File.Length;
        var isFull = growth > 0 && Faults.CapacityBytes != long.MaxValue
            && growth > Faults.CapacityBytes - Tree.Volume.UsedBytes;
        return isFull ? SystemError.NoSpace : null;
    }

    private void Hang()
    {
        if (Faults.HangsUntilTicks > process.Scheduler.NowTicks)
            process.Sleep(Faults.HangsUntilTicks - process.Scheduler.NowTicks);
    }

    private void Tell(string what, OpenFile file, int sectors) => process.Scheduler.Record(
        process.Loop, TraceKind.Disk, sectors, 0, $"{what} {file.File.Name}, {sectors} sectors");
}
