namespace RaftKv.Sim.Programs;

/// <summary>Answers system calls on sockets. They return an error of <see cref="SocketError"/>.</summary>
internal static unsafe class SocketCalls
{
    private const int Stream = 1;
    private const int Tcp = 6;
    private const int Udp = 17;
    private const int Unix = 1;
    private const int InterNetwork = 2;
    private const int InterNetwork6 = 23;
    private const int Peek = 2;
    private const short PollError = 8;

    private static ProcessSockets Sockets => ProgramProcess.Current.Sockets;

    public static int Socket(int family, int type, int protocol, nint* descriptor)
    {
        using var outside = HookTable.Leave();
        *descriptor = -1;
        // The framework itself creates sockets without a protocol, to learn which families there are.
        if (protocol == Udp)
            Unsupported.Note("UDP", "Use TCP, or switch off what needs UDP, such as discovery or StatsD, in tests.");
        else if (family == Unix && type == Stream)
            Unsupported.Note("Unix sockets", "Use TCP on localhost.");
        if (family is not (InterNetwork or InterNetwork6) || type != Stream)
            return SocketError.NotSupported;
        if (protocol is not (0 or Tcp))
            return SocketError.UnknownProtocol;
        *descriptor = Sockets.Add(new ProgramSocket(ProgramProcess.Current, family == InterNetwork6));
        return SocketError.None;
    }

    public static int Bind(nint descriptor, int protocol, byte* address, int length)
    {
        using var outside = HookTable.Leave();
        return Sockets.Find(descriptor) is { } socket
            ? Sockets.Bind(socket, Endpoint.Read(new ReadOnlySpan<byte>(address, length)))
            : SocketError.BadDescriptor;
    }

    public static int Listen(nint descriptor, int backlog)
    {
        using var outside = HookTable.Leave();
        return Sockets.Find(descriptor) is { } socket ? Sockets.Listen(socket) : SocketError.BadDescriptor;
    }

    public static int Accept(nint descriptor, byte* address, int* length, nint* accepted)
    {
        using var outside = HookTable.Leave();
        *accepted = -1;
        if (Sockets.Find(descriptor) is not { } socket)
            return SocketError.BadDescriptor;
        if (socket.IsBlocking)
            socket.WaitUntil(() => socket.Pending.Count > 0 || !socket.IsListening, -1);
        if (!socket.IsListening)
            return SocketError.InvalidArgument;
        if (!socket.Pending.TryDequeue(out var connection))
            return SocketError.TryAgain;
        *length = connection.Remote.Write(new Span<byte>(address, *length), connection.IsVersion6);
        *accepted = Sockets.Add(connection);
        return SocketError.None;
    }

    public static int Connect(nint descriptor, byte* address, int length)
    {
        using var outside = HookTable.Leave();
        return Sockets.Find(descriptor) is { } socket
            ? Sockets.Connect(socket, Endpoint.Read(new ReadOnlySpan<byte>(address, length)))
            : SocketError.BadDescriptor;
    }

    public static int Connectx(
        nint descriptor, byte* address, int length, byte* data, int dataLength, int fastOpen, int* sent)
    {
        *sent = 0;
        return Connect(descriptor, address, length);
    }

    public static int Send(nint descriptor, byte* buffer, int length, int flags, int* sent)
    {
        using var outside = HookTable.Leave();
        *sent = 0;
        return Sockets.Find(descriptor) is { } socket
            ? socket.Send(new ReadOnlySpan<byte>(buffer, length), out *sent)
            : SocketError.BadDescriptor;
    }

    public static int SendMessage(nint descriptor, Message* message, int flags, long* sent)
    {
        using var outside = HookTable.Leave();
        *sent = 0;
        if (Sockets.Find(descriptor) is not { } socket)
            return SocketError.BadDescriptor;
        var bytes = new byte[message->Length];
        var offset = 0;
        for (var i = 0; i < message->Count; i++)
        {
            var part = new ReadOnlySpan<byte>(message->Vectors[i].Base, (int)message->Vectors[i].Length);
            part.CopyTo(bytes.AsSpan(offset));
            offset += part.Length;
        }

        var error = socket.Send(bytes, out var count);
        *sent = count;
        return error;
    }

    public static int Receive(nint descriptor, byte* buffer, int length, int flags, int* received)
    {
        using var outside = HookTable.Leave();
        *received = 0;
        return Sockets.Find(descriptor) is { } socket
            ? socket.Receive(new Span<byte>(buffer, length), (flags & Peek) != 0, out *received)
            : SocketError.BadDescriptor;
    }

    public static int ReceiveMessage(nint descriptor, Message* message, int flags, long* received)
    {
        using var outside = HookTable.Leave();
        (*received, message->Flags) = (0, 0);
        if (Sockets.Find(descriptor) is not { } socket)
            return SocketError.BadDescriptor;
        for (var i = 0; i < message->Count; i++)
        {
            var part = new Span<byte>(message->Vectors[i].Base, (int)message->Vectors[i].Length);
            var error = socket.Receive(part, (flags & Peek) != 0, out var count);
            if (error != SocketError.None)
                return *received > 0 ? SocketError.None : error;
            *received += count;
            if (socket.Available == 0)
                break;
        }

        return SocketError.None;
    }

    public static int Poll(PollEvent* events, uint count, int milliseconds, uint* triggered)
    {
        using var outside = HookTable.Leave();
        var sockets = Sockets;
        var process = ProgramProcess.Current;
        var deadline = milliseconds < 0
            ? long.MaxValue
            : process.NowTicks + (milliseconds * TimeSpan.TicksPerMillisecond);
        while (true)
        {
            *triggered = 0;
            for (var i = 0u; i < count; i++)
            {
                events[i].Triggered = 0;
                if (sockets.Find(events[i].Descriptor) is not { } socket)
                    continue;
                events[i].Triggered = (short)((socket.IsReadable ? 1 : 0) | (socket.IsWritable ? 4 : 0));
                events[i].Triggered &= events[i].Events;
                if (socket.HasFailed)
                    events[i].Triggered |= PollError;
                if (events[i].Triggered != 0)
                    ++*triggered;
            }

            if (*triggered > 0 || process.NowTicks >= deadline)
                return SocketError.None;
            process.Sleep(Math.Min(TimeSpan.TicksPerMillisecond, deadline - process.NowTicks));
        }
    }

    public static int Shutdown(nint descriptor, int how)
    {
        using var outside = HookTable.Leave();
        if (Sockets.Find(descriptor) is not { } socket)
            return SocketError.BadDescriptor;
        if (socket.IsListening)
            return how == 1 ? SocketError.None : Disconnect(descriptor);
        if (!socket.IsConnected)
            return SocketError.NotConnected;
        if (how != 0)
            socket.FinishSending();
        if (how != 1)
            socket.StopReceiving();
        return SocketError.None;
    }

    /// <summary>Ends the blocked calls of a socket. .NET repeats this in <c>Dispose</c> until they return.</summary>
    public static int Disconnect(nint descriptor)
    {
        using var outside = HookTable.Leave();
        if (Sockets.Find(descriptor) is not { } socket)
            return SocketError.BadDescriptor;
        Sockets.StopListening(socket);
        socket.Abort();
        return SocketError.None;
    }

    public static int TryChangeSocketEventRegistration(nint port, nint descriptor, int current, int wanted, nint index)
    {
        using var outside = HookTable.Leave();
        if (Sockets.Find(descriptor) is not { } socket)
            return SocketError.BadDescriptor;
        socket.Signal = wanted == 0 ? null : new SocketSignal(ProgramProcess.Current, index);
        var ready = (socket.IsReadable ? SocketSignal.Read : 0) | (socket.IsWritable ? SocketSignal.Write : 0);
        if (ready != 0)
            socket.Signal?.Raise(ready);
        return SocketError.None;
    }

    /// <summary>A message in several pieces, as <c>libSystem.Native</c> passes it.</summary>
    internal struct Message
    {
        public byte* Address;
        public FileCalls.Vector* Vectors;
        public byte* Control;
        public int AddressLength;
        public int Count;
        public int ControlLength;
        public int Flags;

        public readonly int Length
        {
            get
            {
                var length = 0;
                for (var i = 0; i < Count; i++)
                    length += (int)Vectors[i].Length;
                return length;
            }
        }
    }

    internal struct PollEvent
    {
        public int Descriptor;
        public short Events;
        public short Triggered;
    }
}
