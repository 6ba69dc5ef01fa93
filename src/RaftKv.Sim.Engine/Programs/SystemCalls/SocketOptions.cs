using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>The options of a socket, with the numbers, defaults and limits of Linux.</summary>
internal sealed class SocketOptions
{
    private const int OfSocket = 1, OfTcp = 6, OfIp = 0, OfIp6 = 41;

    /// <summary>The default of <c>net.core.wmem_max</c> and <c>rmem_max</c>.</summary>
    private const int LargestBuffer = 212_992;

    private static readonly Key _type = new(OfSocket, 3), _sendBuffer = new(OfSocket, 7),
        _receiveBuffer = new(OfSocket, 8), _keepAlive = new(OfSocket, 9), _noDelay = new(OfTcp, 1),
        _keepIdle = new(OfTcp, 4), _keepInterval = new(OfTcp, 5), _keepCount = new(OfTcp, 6),
        _userTimeout = new(OfTcp, 18), _timeToLive = new(OfIp, 2), _onlyVersion6 = new(OfIp6, 26);

    private static readonly Dictionary<Key, int> _defaults = new()
    {
        [_type] = 1,
        [_sendBuffer] = 16_384,
        [_receiveBuffer] = 131_072,
        [_keepIdle] = 7200,
        [_keepInterval] = 75,
        [_keepCount] = 9,
        [_timeToLive] = 64,
        [_onlyVersion6] = 1, // the runtime sets it on each new socket
    };

    private readonly Dictionary<Key, int> _values = [];

    /// <summary>Whether and for how many seconds a close waits for unsent bytes.</summary>
    public Linger Linger { get; set; }

    /// <summary>The size of the send buffer; null: the kernel lets it grow.</summary>
    public int? SendBufferBytes => _values.TryGetValue(_sendBuffer, out var bytes) ? bytes : null;

    /// <summary>Translates the numbers of <c>SocketOptionLevel</c> and <c>SocketOptionName</c>.</summary>
    public static Key KeyOf(int level, int name) => (level, name) switch
    {
        (0xFFFF, 0x4) => new(OfSocket, 2), // ReuseAddress
        (0xFFFF, 0x8) => _keepAlive,
        (0xFFFF, 0x1001) => _sendBuffer,
        (0xFFFF, 0x1002) => _receiveBuffer,
        (0xFFFF, 0x1008) => _type,
        (OfTcp, 1) => _noDelay,
        (OfTcp, 3) => _keepIdle,
        (OfTcp, 16) => _keepCount,
        (OfTcp, 17) => _keepInterval,
        (OfIp, 4) => _timeToLive,
        (OfIp6, 27) => _onlyVersion6,
        _ => new(~level, name), // has no effect, and only keeps its value
    };

    /// <summary>Whether Linux refuses a shorter value.</summary>
    public static bool NeedsInteger(Key key) =>
        key == _keepAlive || key == _noDelay || (key.Level != OfIp && _defaults.ContainsKey(key));

    public int Get(Key key) => _values.TryGetValue(key, out var value) ? value : _defaults.GetValueOrDefault(key);

    /// <returns>An error of <see cref="SocketError"/>.</returns>
    public int Set(Key key, int value)
    {
        var isTime = key == _keepIdle || key == _keepInterval;
        if ((isTime && value is < 1 or > short.MaxValue) || (key == _keepCount && value is < 1 or > sbyte.MaxValue)
            || (key == _userTimeout && value < 0))
            return SocketError.InvalidArgument;
        // Linux doubles the size of a buffer, to make room for its own data.
        if (key == _sendBuffer || key == _receiveBuffer)
            value = Math.Max(2 * (int)Math.Min((uint)value, LargestBuffer), key == _sendBuffer ? 4608 : 2304);
        else if (key == _keepAlive || key == _noDelay)
            value = value == 0 ? 0 : 1;
        _values[key] = value;
        return SocketError.None;
    }

    /// <summary>Takes over the options of the socket that has accepted this one.</summary>
    public void Inherit(SocketOptions listener)
    {
        Linger = listener.Linger;
        foreach (var (key, value) in listener._values)
            _values[key] = value;
    }

    public void ApplyTo(TcpEnd tcp)
    {
        tcp.ReceiveBufferBytes = Get(_receiveBuffer);
        tcp.AbortsOnClose = Linger is { IsOn: not 0, Seconds: 0 };
        tcp.UserTimeout = Get(_userTimeout) > 0 ? TimeSpan.FromMilliseconds(Get(_userTimeout)) : null;
        var idle = TimeSpan.FromSeconds(Get(_keepIdle));
        var interval = TimeSpan.FromSeconds(Get(_keepInterval));
        tcp.SetKeepAlive(Get(_keepAlive) == 0 ? null : new KeepAlive(idle, interval, Get(_keepCount)));
    }

    /// <summary>The level and the name of an option, as in <c>setsockopt</c>.</summary>
    internal readonly record struct Key(int Level, int Name);
}

/// <summary>The C library's <c>struct linger</c>.</summary>
internal readonly record struct Linger(int IsOn, int Seconds);
