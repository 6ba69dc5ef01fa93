using System.Runtime.InteropServices;
using Xunit;

namespace RaftKv.SystemTests.Faults;

/// <summary>The library intercepts the disk calls of .NET, and those that a program makes to libc itself.</summary>
public sealed partial class DiskFaultLibraryTests : IDisposable
{
    private const int InputOutputError = 5;
    private readonly TemporaryDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [DiskFaultFact]
    public Task Every_kind_of_disk_call_can_be_made_to_fail() => FaultyProcess.RunAsync(FailEachAsync, _directory.Path);

    [DiskFaultFact]
    public Task A_disk_call_can_kill_the_process() =>
        FaultyProcess.RunAsync(DieAsync, _directory.Path, exitCode: 128 + 9);

    private static Task DieAsync(string folder)
    {
        DiskFaultLibrary.SetHere("unlink KILL");
        File.Delete(Path.Combine(folder, "absent"));
        return Task.CompletedTask;
    }

    private static async Task FailEachAsync(string folder)
    {
        string a = Path.Combine(folder, "a"), b = Path.Combine(folder, "b");
        using var file = File.OpenHandle(a, FileMode.Create, FileAccess.ReadWrite);
        Fails("write ENOSPC", () => RandomAccess.Write(file, "text"u8, 0));
        Fails("write EIO", () => RandomAccess.Write(file, [new byte[1], new byte[1]], 0));
        Fails("read EIO", () => RandomAccess.Read(file, new byte[1], 0));
        Fails("truncate EIO", () => RandomAccess.SetLength(file, 1));
        Fails("open EACCES name b", () => File.Open(b, FileMode.OpenOrCreate));
        Fails("rename EIO name b", () => File.Move(a, b, overwrite: true));
        Fails("unlink EROFS", () => File.Delete(b));
        Fails("list EIO", () => Directory.GetFiles(folder));
        Fails("mkdir ENOSPC", () => Directory.CreateDirectory(b));

        DiskFaultLibrary.SetHere("fsync EIO after 1 times 1");
        var descriptor = (int)file.DangerousGetHandle();
        Assert.Equal(0, Flush(descriptor));
        Assert.Equal((-1, InputOutputError), (Flush(descriptor), Marshal.GetLastPInvokeError()));
        Assert.Equal(0, Flush(descriptor));

        DiskFaultLibrary.SetHere("write SHORT times 1", "write ENOSPC");
        Assert.Throws<IOException>(() => RandomAccess.Write(file, "text"u8, 0));
        Assert.Equal(2, RandomAccess.GetLength(file));

        DiskFaultLibrary.SetHere("fsync HANG");
        var flush = Task.Run(() => Flush(descriptor));
        await Task.Delay(100);
        Assert.False(flush.IsCompleted);
        DiskFaultLibrary.SetHere();
        Assert.Equal(0, await flush);
    }

    private static void Fails(string rule, Action call)
    {
        DiskFaultLibrary.SetHere(rule);
        var failure = Record.Exception(call);
        Assert.True(failure is IOException or UnauthorizedAccessException, $"{rule}: {failure}");
        DiskFaultLibrary.SetHere();
        call();
    }

    [LibraryImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static partial int Flush(int descriptor);
}
