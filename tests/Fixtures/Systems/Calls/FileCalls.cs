using Microsoft.Win32.SafeHandles;

namespace RaftKv.Systems;

/// <summary>Calls on a few names, each of which may be a file, a folder or nothing, and on open files.</summary>
internal sealed class FileCalls(int seed) : GeneratedCalls(seed)
{
    private readonly SafeFileHandle?[] _handles = new SafeFileHandle?[3];

    protected override Task<string> NextAsync()
    {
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

    private static string List(string path) => string.Join(' ', Directory
        .GetFileSystemEntries(path, "*", SearchOption.AllDirectories)
        .Select(entry => Path.GetRelativePath(Folder, entry)).Order(StringComparer.Ordinal).Take(20));

    private string Name() => OneOf("a", "b", "c", "a", "b", "c", "a/a", "a/b", "b/a", "a/a/a");

    private (string Name, Func<object?> Call) OnNames()
    {
        var name = Name();
        var other = Name();
        var flag = Coin();
        var path = Path.Combine(Folder, name);
        var otherPath = Path.Combine(Folder, other);
        var text = $"{Below(1000)}";
        return Below(14) switch
        {
            0 => ($"write {name}", Done(() => File.WriteAllText(path, text))),
            1 => ($"append {name}", Done(() => File.AppendAllText(path, text))),
            2 => ($"read {name}", () => Convert.ToHexString([.. File.ReadAllBytes(path).Take(60)])),
            3 => ($"delete {name}", Done(() => File.Delete(path))),
            4 => ($"move {name} {other} {flag}", Done(() => File.Move(path, otherPath, flag))),
            5 => ($"copy {name} {other} {flag}", Done(() => File.Copy(path, otherPath, flag))),
            6 => ($"replace {name} {other}", Done(() => File.Replace(path, otherPath, null))),
            7 => ($"create folder {name}", Done(() => Directory.CreateDirectory(path))),
            8 or 9 => ($"delete folder {name} {flag}", Done(() => Directory.Delete(path, flag))),
            10 => ($"move folder {name} {other}", Done(() => Directory.Move(path, otherPath))),
            11 => ($"exists {name}", () => (File.Exists(path), Directory.Exists(path))),
            12 => ($"length {name}", () => new FileInfo(path).Length),
            _ => flag ? ($"list {name}", () => List(path)) : ("list", () => List(Folder)),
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
        return (
            $"open {name} as {slot} {mode} {access} {share}",
            Done(() => _handles[slot] = File.OpenHandle(Path.Combine(Folder, name), mode, access, share)));
    }
}
