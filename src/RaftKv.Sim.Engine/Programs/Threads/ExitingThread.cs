using System.Runtime.InteropServices;

namespace RaftKv.Sim.Programs;

/// <summary>
/// The current thread, which is about to end. The runtime then marks it as dead and abandons its mutexes. A program
/// that ran meanwhile would see another state in each run.
/// </summary>
internal sealed class ExitingThread
{
    private const uint PollMicroseconds = 20;

    private static readonly Func<ulong> _currentId =
        HookTable.Original<Func<ulong>>(typeof(Thread), "get_CurrentOSThreadId");

    private readonly int _id = (int)_currentId();

    /// <summary>Waits until the kernel no longer knows the thread, which is after all of the runtime's steps.</summary>
    public void AwaitEnd()
    {
        while (getsid(_id) >= 0)
            _ = usleep(PollMicroseconds);
    }

    [DllImport("libc")]
    private static extern int getsid(int thread);

    [DllImport("libc")]
    private static extern int usleep(uint microseconds);
}
