using System.Reflection;

namespace RaftKv.Sim.Programs;

/// <summary>Tells the runtime that a socket is ready, in place of the thread that waits for <c>epoll</c>.</summary>
internal sealed unsafe class SocketSignal(ProgramProcess process, nint index) : IThreadPoolWorkItem
{
    public const int Read = 1;
    public const int Write = 2;
    public const int ReadClose = 4;
    public const int Close = 8;
    public const int Error = 16;

    private static readonly Assembly _sockets = typeof(System.Net.Sockets.Socket).Assembly;

    private static readonly FieldInfo _contexts =
        _sockets.GetType("System.Net.Sockets.SocketAsyncEngine")!.GetField(
            "s_registeredContexts", BindingFlags.Static | BindingFlags.NonPublic)!;

    private static readonly delegate*<object, int, void> _handle = (delegate*<object, int, void>)HookTable.Address(
        _sockets.GetType("System.Net.Sockets.SocketAsyncContext")!, "HandleEvents");

    private int _events;

    /// <summary>Queues the events. Several become one, as with <c>epoll</c>.</summary>
    public void Raise(int events)
    {
        if (_events == 0)
            process.QueueItem(this);
        _events |= events;
    }

    void IThreadPoolWorkItem.Execute()
    {
        var events = _events;
        _events = 0;
        if (((Array)_contexts.GetValue(null)!).GetValue(index) is { } context)
            _handle(context, events);
    }
}
