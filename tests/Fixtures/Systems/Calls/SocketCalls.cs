using System.Net;
using System.Net.Sockets;

namespace RaftKv.Systems;

/// <summary>Calls on the two ends of a connection over loopback. No call blocks.</summary>
internal sealed class SocketCalls(int seed) : GeneratedCalls(seed)
{
    /// <summary>The real loopback delivers within the call. The simulated one takes a moment.</summary>
    private static readonly int _settleMilliseconds = Environment.GetEnvironmentVariable("FOLDER") is null ? 50 : 1;

    private static readonly (SocketOptionLevel Level, SocketOptionName Name)[] _options =
    [
        (SocketOptionLevel.Socket, SocketOptionName.KeepAlive),
        (SocketOptionLevel.Socket, SocketOptionName.ReceiveBuffer),
        (SocketOptionLevel.Socket, SocketOptionName.SendBuffer),
        (SocketOptionLevel.Tcp, SocketOptionName.NoDelay),
        (SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime),
        (SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval),
        (SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount),
    ];

    private Socket[] _ends = [];
    private int _callsLeft;

    protected override Task<string> NextAsync()
    {
        var (name, call) = _callsLeft-- == 0 ? ("connect", Connect) : Draw();
        object result;
        try
        {
            result = call();
        }
        catch (SocketException problem)
        {
            result = problem.SocketErrorCode;
        }

        Thread.Sleep(_settleMilliseconds);
        return Task.FromResult($"{name}: {result}");
    }

    private static Socket NewSocket() => new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);

    private static Socket Bound()
    {
        var socket = NewSocket();
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        return socket;
    }

    private static object Close(Socket socket, bool aborts)
    {
        if (aborts)
            socket.LingerState = new LingerOption(true, 0);
        socket.Dispose();
        return "done";
    }

    private static object Shutdown(Socket socket, SocketShutdown how)
    {
        socket.Shutdown(how);
        return "done";
    }

    private static object Receive(Socket socket, int size, SocketFlags flags)
    {
        var bytes = new byte[size];
        return Convert.ToHexString(bytes, 0, socket.Receive(bytes, flags));
    }

    private static object SetOption((SocketOptionLevel Level, SocketOptionName Name) option, int value)
    {
        using var socket = NewSocket();
        socket.SetSocketOption(option.Level, option.Name, value);
        return socket.GetSocketOption(option.Level, option.Name)!;
    }

    /// <summary>Connects to a port that this program has bound, and at which it does not listen.</summary>
    private static object ConnectToNobody()
    {
        using var owner = Bound();
        using var socket = NewSocket();
        socket.Connect(owner.LocalEndPoint!);
        return "connected";
    }

    private static object BindTwice()
    {
        using var listener = Bound();
        listener.Listen();
        using var socket = NewSocket();
        socket.Bind(listener.LocalEndPoint!);
        return "bound";
    }

    private object Connect()
    {
        Array.ForEach(_ends, end => end.Dispose());
        using var listener = Bound();
        listener.Listen();
        var client = NewSocket();
        client.Connect(listener.LocalEndPoint!);
        _ends = [client, listener.Accept()];
        foreach (var end in _ends)
        {
            end.NoDelay = true;
            end.Blocking = false;
        }

        _callsLeft = 5 + Below(15);
        return "done";
    }

    private (string Name, Func<object> Call) Draw()
    {
        var side = Below(2);
        side = _ends[side].SafeHandle.IsClosed ? 1 - side : side;
        var end = _ends[side];
        var size = 1 + Below(12);
        var bytes = Enumerable.Repeat((byte)Below(256), size).ToArray();
        var flag = Coin();
        var option = OneOf(_options);
        var value = OneOf(0, 1, 60, 10_000, 100_000);
        var how = OneOf(SocketShutdown.Send, SocketShutdown.Send, SocketShutdown.Both);
        var mode = OneOf(SelectMode.SelectRead, SelectMode.SelectWrite);
        return Below(end.SafeHandle.IsClosed ? 2 : 16) switch
        {
            0 => ($"set {option} to {value}", () => SetOption(option, value)),
            1 => flag ? ("connect to nobody", ConnectToNobody) : ("bind twice", BindTwice),
            < 6 => ($"{side} sends {size}", () => end.Send(bytes)),
            < 10 => ($"{side} receives {size}", () => Receive(end, size, SocketFlags.None)),
            10 => ($"{side} peeks {size}", () => Receive(end, size, SocketFlags.Peek)),
            11 => ($"{side} has available", () => end.Available),
            12 or 13 => ($"{side} polls {mode}", () => end.Poll(0, mode)),
            14 => ($"{side} shuts down {how}", () => Shutdown(end, how)),
            _ => ($"{side} closes, aborting {flag}", () => Close(end, flag)),
        };
    }
}
