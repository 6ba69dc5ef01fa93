namespace RaftKv.Sim.Programs;

/// <summary>Answers system calls on the options and addresses of sockets.</summary>
internal static unsafe class SocketOptionCalls
{
    private const int CloseOnExec = 1;

    private static ProcessSockets Sockets => ProgramProcess.Current.Sockets;

    public static int GetSockName(nint descriptor, byte* address, int* length) =>
        Write(descriptor, address, length, true);

    public static int GetPeerName(nint descriptor, byte* address, int* length) =>
        Sockets.Find(descriptor) is { IsConnected: false }
            ? SocketError.NotConnected
            : Write(descriptor, address, length, false);

    public static int GetSocketErrorOption(nint descriptor, int* error)
    {
        *error = Sockets.Find(descriptor)?.TakeError() ?? SocketError.BadDescriptor;
        return SocketError.None;
    }

    public static int GetSocketType(nint descriptor, int* family, int* type, int* protocol, int* isListening)
    {
        if (Sockets.Find(descriptor) is not { } socket)
            return SocketError.BadDescriptor;
        (*family, *type, *protocol) = (socket.IsVersion6 ? 23 : 2, 1, 6);
        *isListening = socket.IsListening ? 1 : 0;
        return SocketError.None;
    }

    public static int GetBytesAvailable(nint descriptor, int* count)
    {
        *count = Sockets.Find(descriptor)?.Available ?? 0;
        return SocketError.None;
    }

    public static int FcntlSetIsNonBlocking(nint descriptor, int isNonBlocking)
    {
        if (Sockets.Find(descriptor) is { } socket)
            socket.IsBlocking = isNonBlocking == 0;
        return 0;
    }

    public static int FcntlGetIsNonBlocking(nint descriptor, int* isNonBlocking)
    {
        *isNonBlocking = Sockets.Find(descriptor) is { IsBlocking: false } ? 1 : 0;
        return 0;
    }

    /// <summary>Without this flag, .NET would not end the blocked calls of a socket that it disposes.</summary>
    public static int FcntlGetFD(nint descriptor) => CloseOnExec;

    public static int FcntlSetFD(nint descriptor, int flags) => 0;

    public static int SetReceiveTimeout(nint descriptor, int milliseconds)
    {
        if (Sockets.Find(descriptor) is { } socket)
            socket.ReceiveTimeoutTicks = milliseconds <= 0 ? -1 : milliseconds * TimeSpan.TicksPerMillisecond;
        return SocketError.None;
    }

    public static int SetSendTimeout(nint descriptor, int milliseconds)
    {
        if (Sockets.Find(descriptor) is { } socket)
            socket.SendTimeoutTicks = milliseconds <= 0 ? -1 : milliseconds * TimeSpan.TicksPerMillisecond;
        return SocketError.None;
    }

    public static int SetSockOpt(nint descriptor, int level, int option, byte* value, int length)
    {
        using var outside = HookTable.Leave();
        return Set(descriptor, SocketOptions.KeyOf(level, option), value, length);
    }

    public static int SetRawSockOpt(nint descriptor, int level, int option, byte* value, int length)
    {
        using var outside = HookTable.Leave();
        return Set(descriptor, new(level, option), value, length);
    }

    public static int SetLingerOption(nint descriptor, Linger* option)
    {
        using var outside = HookTable.Leave();
        if (Sockets.Find(descriptor) is { } socket)
        {
            socket.Options.Linger = *option;
            socket.ApplyOptions();
        }

        return SocketError.None;
    }

    public static int GetSockOpt(nint descriptor, int level, int option, byte* value, int* length)
    {
        using var outside = HookTable.Leave();
        return Get(descriptor, SocketOptions.KeyOf(level, option), value, length);
    }

    public static int GetRawSockOpt(nint descriptor, int level, int option, byte* value, int* length)
    {
        using var outside = HookTable.Leave();
        return Get(descriptor, new(level, option), value, length);
    }

    public static int GetLingerOption(nint descriptor, Linger* option)
    {
        using var outside = HookTable.Leave();
        *option = Sockets.Find(descriptor)?.Options.Linger ?? default;
        return SocketError.None;
    }

    private static int Set(nint descriptor, SocketOptions.Key key, byte* value, int length)
    {
        if (Sockets.Find(descriptor) is not { } socket)
            return SocketError.None;
        if (length < sizeof(int))
            return SocketOptions.NeedsInteger(key) ? SocketError.InvalidArgument : SocketError.None;
        var error = socket.Options.Set(key, *(int*)value);
        socket.ApplyOptions();
        return error;
    }

    private static int Get(nint descriptor, SocketOptions.Key key, byte* value, int* length)
    {
        new Span<byte>(value, *length).Clear();
        if (*length >= sizeof(int) && Sockets.Find(descriptor) is { } socket)
        {
            *(int*)value = socket.Options.Get(key);
            *length = sizeof(int);
        }

        return SocketError.None;
    }

    private static int Write(nint descriptor, byte* address, int* length, bool isLocal)
    {
        if (Sockets.Find(descriptor) is not { } socket)
            return SocketError.BadDescriptor;
        *length = (isLocal ? socket.Local : socket.Remote).Write(new Span<byte>(address, *length), socket.IsVersion6);
        return SocketError.None;
    }
}
