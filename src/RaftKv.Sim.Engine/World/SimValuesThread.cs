using System.Runtime.ExceptionServices;

namespace RaftKv.Sim.World;

/// <summary>The thread that moves the values of a process to a disk and back, beside its other operations.</summary>
internal sealed class SimValuesThread(Scheduler scheduler, SimLoop? loop, SimVolume volume, IDecisions decisions)
{
    private readonly SimDisk _queue = new(scheduler, loop, volume, decisions) { MovesValues = true };
    private bool _isRunning;

    /// <summary>Draws whether the operating system has the pages of a read. For one in four, it has not.</summary>
    public bool IsCached() => volume.Faults.ValuesLatency == TimeSpan.Zero && decisions.Choose("uncached read", 4) != 1;

    /// <summary>Reports a call that waits for the disk, unless it runs on this thread.</summary>
    public void NoteCall(string verb)
    {
        if (!_isRunning)
            volume.Faults.Blocked?.Invoke(verb);
    }

    /// <summary>As on a real thread, the caller learns of a file that was closed while its operation waited.</summary>
    public async ValueTask RunAsync(Action operations)
    {
        ObjectDisposedException? closed = null;
        await _queue.WaitFor(() =>
        {
            _isRunning = true;
            try
            {
                operations();
            }
            catch (ObjectDisposedException failure)
            {
                closed = failure;
            }
            finally
            {
                _isRunning = false;
            }
        });
        if (closed is not null)
            ExceptionDispatchInfo.Throw(closed);
    }

    /// <inheritdoc cref="SimDisk.Do"/>
    public void Do(Action effect) => _queue.Do(effect);

    /// <inheritdoc cref="SimDisk.Stop"/>
    public void Stop() => _queue.Stop();
}
