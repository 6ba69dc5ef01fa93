using Microsoft.Win32.SafeHandles;

namespace RaftKv.Systems;

/// <summary>Calls on a few names, each of which may be a file, a folder or nothing, and on open files.</summary>
/// <param name="seed">The seed of the calls.</param>
/// <param name="isDeployed">Whether the calls go through numbered folders that came with the program.</param>
internal sealed class FileCalls(int seed, bool isDeployed) : GeneratedCalls(seed)
{
    private const int CallsPerDeployedFolder = 10;

    private readonly SafeFileHandle?[] _handles = new SafeFileHandle?[3];
    private int _calls;

    private static string Deployed =>
        Environment.GetEnvironmentVariable("FOLDER") ?? Path.Combine(AppContext.BaseDirectory, "deployed");

    private string Root => isDeployed ? Path.Combine(Deployed, $"{_calls / CallsPerDeployedFolder}") : Folder;

    protected override Task<string> NextAsync()
    {
        _calls++;
        var (name, call) = Below(3) == 0 ? OnHandle() : OnNames();
        try
        {
            return Task.FromResult($"{name}: {call()}");
        }
        catch (Exception problem) when (problem is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return Task.FromResult($"{name}: {problem.GetType().Name} {problem.HResult:x}");
        }
    }

    private static Func<object?> Done(Action call) => () =>
    {
        call();
        return "done";
    };

    private string List(string path) => string.Join(' ', Directory
        .GetFileSystemEntries(path, "*", SearchOption.AllDirectories)
        .Select(entry => Path.GetRelativePath(Root, entry)).Order(StringComparer.Ordinal).Take(20));

    private string Name() => OneOf("a", "b", "c", "a", "b", "c", "a/a", "a/b", "b/a", "a/a/a");

    private (string Name, Func<object?> Call) OnNames()
    {
        var name = Name();
        var other = Name();
        var flag = Coin();
        var path = Path.Combine(Root, name);
        var otherPath = Path.Combine(Root, other);
        var text = $"{Below(1000)}";
        return Below(14) switch
        {
            0 => ($"write {name}", Done(() => File.WriteAllText(path, text))),
            1 => ($"append {name}", Done(() => File.AppendAllText(path, text))),
            2 => ($"read {name}", () => Convert.ToHexString([.. File.ReadAllBytes(path).Take(60)])),
            3 => ($"delete {name}", Done(() => File.Delete(path))),
            4 => ($"move {name} {other} {flag}", Done(() => File.Move(path, otherPath, flag))),
            // The same listed difference as in Open: the source's lock does not keep the copy from its own file.
            5 when !isDeployed || name != other =>
                ($"copy {name} {other} {flag}", Done(() => File.Copy(path, otherPath, flag))),
            6 => ($"replace {name} {other}", Done(() => File.Replace(path, otherPath, null))),
            7 => ($"create folder {name}", Done(() => Directory.CreateDirectory(path))),
            8 or 9 => ($"delete folder {name} {flag}", Done(() => Directory.Delete(path, flag))),
            10 => ($"move folder {name} {other}", Done(() => Directory.Move(path, otherPath))),
            11 => ($"exists {name}", () => (File.Exists(path), Directory.Exists(path))),
            12 => ($"length {name}", () => new FileInfo(path).Length),
            _ => flag ? ($"list {name}", () => List(path)) : ("list", () => List(Root)),
        };
    }

    private (string Name, Func<object?> Call) OnHandle()
    {
        var slot = Below(_handles.Length);
        if (_handles[slot] is not { IsClosed: false } handle)
            return Open(slot);
        var offset = Below(20);
        var bytes = Enumerable.Repeat((byte)Below(256), Below(8)).ToArray();
        return Below(7) switch
        {
            0 => ($"write {slot} at {offset}, {bytes.Length}", Done(() => RandomAccess.Write(handle, bytes, offset))),
            1 => ($"read {slot} at {offset}", () => (RandomAccess.Read(handle, bytes, offset), bytes.Sum(x => x))),
            2 => ($"resize {slot} to {offset}", Done(() => RandomAccess.SetLength(handle, offset))),
            3 => ($"length {slot}", () => RandomAccess.GetLength(handle)),
            4 => ($"flush {slot}", Done(() => RandomAccess.FlushToDisk(handle))),
            _ => ($"close {slot}", Done(handle.Dispose)),
        };
    }

    private (string Name, Func<object?> Call) Open(int slot)
    {
        var name = Name();
        var mode = OneOf(Enum.GetValues<FileMode>());
        var access = OneOf(FileAccess.Read, FileAccess.Write, FileAccess.ReadWrite, FileAccess.ReadWrite);
        var share = OneOf(FileShare.None, FileShare.Read, FileShare.ReadWrite);
        var preallocation = mode is FileMode.Create or FileMode.CreateNew ? OneOf(0, 5000) : 0;
        var path = Path.Combine(Root, name);
        // A listed difference: a reader of an unchanged deployed file has the real one, and sees no later change.
        if (isDeployed && access == FileAccess.Read)
            access = FileAccess.ReadWrite;
        return (
            $"open {name} as {slot} {mode} {access} {share} {preallocation}",
            Done(() => _handles[slot] = File.OpenHandle(path, mode, access, share, FileOptions.None, preallocation)));
    }
}
