using Microsoft.Win32.SafeHandles;

namespace RaftKv.Sim.Programs;

/// <summary>A mutex with a name, which exists for as long as one of its handles is open.</summary>
internal sealed class NamedMutex(Mutex mutex)
{
    private readonly List<SafeWaitHandle> _handles = [];

    public bool Exists => _handles.Exists(handle => !handle.IsClosed);

    public SafeWaitHandle Open()
    {
        _handles.RemoveAll(handle => handle.IsClosed);
        _handles.Add(new SafeWaitHandle(mutex.SafeWaitHandle.DangerousGetHandle(), ownsHandle: false));
        return _handles[^1];
    }
}
