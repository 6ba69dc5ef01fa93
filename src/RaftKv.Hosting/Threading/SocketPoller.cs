using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using RaftKv.Platform;

namespace RaftKv.Hosting.Threading;

/// <summary>
/// Lets a loop wait for its sockets itself, with Linux's <c>epoll</c>. The sockets of the runtime would use two more
/// threads for each message: one waits for the socket, one reads and wakes the loop.
/// </summary>
internal sealed partial class SocketPoller : ILoopPoller
{
    private const int MaxEvents = 256;
    private const int CloseOnExec = 0x80000;
    private const int NonBlocking = 0x800;
    private const int Add = 1;
    private const int Remove = 2;
    private const int Modify = 3;
    private const int EdgeTriggered = 1 << 31;
    private const int WakeUpNumber = 0;

    // The kernel packs its struct epoll_event on x86 only: 32 bits of events, 64 bits of our data.
    private static readonly int _eventInts =
        RuntimeInformation.ProcessArchitecture is Architecture.X64 or Architecture.X86 ? 3 : 4;

    private readonly NodeLoop _loop;
    private readonly SafeFileHandle _epoll;
    private readonly SafeFileHandle _wakeUp;
    private readonly Dictionary<int, IPolledSocket> _sockets = [];
    private readonly int[] _events = new int[MaxEvents * _eventInts];
    private int _count;
    private int _lastNumber;

    public SocketPoller(NodeLoop loop)
    {
        _loop = loop;
        _epoll = Create(CreatePoll(CloseOnExec));
        _wakeUp = Create(CreateEvent(0, CloseOnExec | NonBlocking));
        // The counter need not be read: each write triggers a new event.
        Control(Add, (int)_wakeUp.DangerousGetHandle(), WakeUpNumber, (int)SocketInterest.Read | EdgeTriggered);
    }

    /// <summary>The buffer into which all sockets of the loop are read, one after the other.</summary>
    public byte[] ReceiveBuffer { get; } = new byte[64 * 1024];

    /// <summary>Registers a socket without watching it.</summary>
    /// <returns>
    /// Its number. Numbers are not file handles, because the system reuses a handle while an old event is still here.
    /// </returns>
    public int Register(IPolledSocket socket)
    {
        do
        {
            _lastNumber++;
        }
        while (_lastNumber == WakeUpNumber || !_sockets.TryAdd(_lastNumber, socket));
        return _lastNumber;
    }

    /// <summary>Changes the events that the loop waits for on a socket.</summary>
    public void Watch(int number, int handle, SocketInterest before, SocketInterest now)
    {
        if (now == before)
            return;
        var operation = before == SocketInterest.None ? Add : now == SocketInterest.None ? Remove : Modify;
        Control(operation, handle, number, (int)now);
    }

    /// <summary>Forgets a socket. The system stops watching it when it is closed.</summary>
    public void Forget(int number) => _sockets.Remove(number);

    /// <inheritdoc/>
    public void Wait(int milliseconds) =>
        _count = Math.Max(0, WaitForEvents(_epoll, ref _events[0], MaxEvents, milliseconds));

    /// <inheritdoc/>
    public void HandleInput()
    {
        for (var i = 0; i < _count && !_loop.IsStopped; i++)
        {
            var at = i * _eventInts;
            // The socket may have been closed earlier in this turn.
            if (!_sockets.TryGetValue(_events[at + _eventInts - 2], out var socket))
                continue;
            // Errors and hang-ups set other bits. The next read or write then returns the reason.
            var events = (SocketInterest)_events[at];
            socket.Ready((events & ~SocketInterest.Write) != 0, (events & ~SocketInterest.Read) != 0);
        }

        _count = 0;
    }

    /// <inheritdoc/>
    public void Wake()
    {
        var one = 1L;
        _ = Write(_wakeUp, ref one, sizeof(long));
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _epoll.Dispose();
        _wakeUp.Dispose();
    }

    private static SafeFileHandle Create(int handle) => handle >= 0
        ? new SafeFileHandle(handle, ownsHandle: true)
        : throw new IOException($"Cannot wait for sockets: {Marshal.GetLastPInvokeErrorMessage()}");

    private void Control(int operation, int handle, int number, int events)
    {
        Span<int> change = stackalloc int[_eventInts];
        change.Clear();
        change[0] = events;
        change[_eventInts - 2] = number;
        if (Control(_epoll, operation, handle, ref change[0]) != 0)
            throw new IOException($"Cannot watch a socket: {Marshal.GetLastPInvokeErrorMessage()}");
    }

    [LibraryImport("libc", EntryPoint = "epoll_create1", SetLastError = true)]
    private static partial int CreatePoll(int flags);

    [LibraryImport("libc", EntryPoint = "eventfd", SetLastError = true)]
    private static partial int CreateEvent(uint value, int flags);

    [LibraryImport("libc", EntryPoint = "epoll_ctl", SetLastError = true)]
    private static partial int Control(SafeFileHandle epoll, int operation, int handle, ref int change);

    [LibraryImport("libc", EntryPoint = "epoll_wait")]
    private static partial int WaitForEvents(SafeFileHandle epoll, ref int events, int maxEvents, int milliseconds);

    [LibraryImport("libc", EntryPoint = "write")]
    private static partial nint Write(SafeFileHandle handle, ref long value, nint length);
}

/// <summary>A socket that a <see cref="SocketPoller"/> watches.</summary>
internal interface IPolledSocket
{
    /// <summary>The socket can be read or written. After an error, both are true.</summary>
    void Ready(bool isReadable, bool isWritable);
}

/// <summary>The events that a loop waits for on a socket. Their values are the kernel's.</summary>
[Flags]
internal enum SocketInterest
{
    None = 0,
    Read = 1,
    Write = 4,
}
