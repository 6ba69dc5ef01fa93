using System.Runtime.ExceptionServices;
using RaftKv.Hosting.Disk;
using RaftKv.Hosting.Threading;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Rigs;
using RaftKv.SystemTests.Faults;

namespace RaftKv.SystemTests.Disks;

/// <summary>Files in a directory, in a process that <see cref="FaultyProcess"/> has started.</summary>
internal sealed class RealDiskWorld(string directory) : DiskWorld, IDisposable
{
    private readonly LoopThread _loop = new("disk world", ExceptionDispatchInfo.Throw);
    private FileDisk? _disk;

    public override IDisk Start()
    {
        _disk?.Dispose();
        return _disk = new FileDisk(directory, _loop);
    }

    public override IScratchFile CreateScratchFile() => _disk!.CreateScratchFile();

    public override void Fail(DiskError error) => DiskFaultLibrary.SetHere(error switch
    {
        DiskError.NextRead => ["read EIO times 1"],
        DiskError.NextWrite => ["write EIO times 1"],
        DiskError.NextFlush => ["fsync EIO times 1"],
        DiskError.NextNameOperation =>
        [
            "list EIO times 1", "open EIO times 1", "rename EIO times 1", "unlink EIO times 1", "fsyncdir EIO times 1",
        ],
        DiskError.ShortWrites => ["write SHORT"],
        DiskError.Full => ["write ENOSPC"],
        DiskError.ReadOnly => ["write EROFS", "open EROFS", "rename EROFS", "unlink EROFS"],
        DiskError.Hanging => ["fsync HANG"],
        _ => throw new ArgumentOutOfRangeException(nameof(error)),
    });

    public override void Repair() => DiskFaultLibrary.SetHere();

    public override Task PauseAsync() => Task.Delay(100);

    public override Task RunAsync(Func<Task> action)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _loop.Post(async _ =>
        {
            try
            {
                await action();
                done.SetResult();
            }
            catch (Exception exception)
            {
                done.SetException(exception);
            }
        }, null);
        return done.Task;
    }

    public void Dispose()
    {
        Repair();
        _disk?.Dispose();
        _loop.Dispose();
    }
}
