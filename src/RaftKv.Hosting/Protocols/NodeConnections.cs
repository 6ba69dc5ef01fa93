using RaftKv.Platform;
using RaftKv.Rpc;
using RaftKv.Wire;

namespace RaftKv.Hosting.Protocols;

/// <summary>Finds the connection for each receiver of a <see cref="NetworkNode"/>, and limits them all.</summary>
internal sealed class NodeConnections : IDisposable
{
    public const string Category = "RaftKv.NetworkNode";

    private readonly Dictionary<string, NodeDialer> _servers;
    private readonly Dictionary<string, NodeConnection> _clients = [];
    private readonly List<NodeConnection> _open = [];
    private readonly ThrottledWarnings _closed;
    private readonly ThrottledWarnings _unreached;
    private readonly Loopback _loopback;
    private readonly IDisposable? _listener;
    private readonly ITimer _stallCheck;

    public NodeConnections(
        NodePlatform platform, string name, IReadOnlyDictionary<string, string> addresses, string? listenAddress,
        RpcOptions options, FrameHandler receive)
    {
        (Name, Options, Time, Receive) = (name, options, platform.Time, receive);
        var logger = platform.Logging.CreateLogger(Category);
        (_closed, _unreached) = (new(logger, Time, "Closed the connection of"), new(logger, Time, "Cannot reach"));
        _loopback = new Loopback(this, platform.Loop);
        _servers = addresses.ToDictionary(
            each => each.Key, each => new NodeDialer(this, platform, each.Key, each.Value));
        _listener = listenAddress is null ? null : platform.Network.Listen(listenAddress, Accept);
        _stallCheck = Time.CreateTimer(
            _ => _open.ToList().ForEach(each => each.CloseIfStalled()), null, options.StallTimeout,
            options.StallTimeout);
    }

    public string Name { get; }

    public RpcOptions Options { get; }

    public TimeProvider Time { get; }

    public FrameHandler Receive { get; }

    public bool IsDisposed { get; private set; }

    public bool IsServer(string name) => _servers.ContainsKey(name);

    /// <summary>A client has no address, so a frame reaches it only over a connection that it has opened.</summary>
    public void Send(string receiver, OutgoingFrame frame)
    {
        if (IsDisposed)
            return;
        if (receiver == Name)
            _loopback.Send(frame);
        else if (_servers.TryGetValue(receiver, out var dialer))
            dialer.Send(frame);
        else if (_clients.TryGetValue(receiver, out var connection))
            connection.Send(frame);
        else
            _unreached.Add(receiver, "it has no address, and has not connected");
    }

    public NodeConnection Add(IConnection connection, string? dialled)
    {
        var added = new NodeConnection(this, connection, dialled);
        _open.Add(added);
        connection.Start(added);
        return added;
    }

    /// <summary>Notes that an accepted connection has named its peer.</summary>
    public void Introduce(NodeConnection connection)
    {
        if (!IsServer(connection.Name))
            _clients[connection.Name] = connection;
    }

    public void Remove(NodeConnection connection, string? problem)
    {
        _open.Remove(connection);
        if (_clients.GetValueOrDefault(connection.Name) == connection)
            _clients.Remove(connection.Name);
        if (problem is not null)
            _closed.Add(connection.Address, problem);
    }

    public void WarnOfDial(string server, string problem)
    {
        if (!IsDisposed)
            _unreached.Add(server, problem);
    }

    /// <summary>Closes the connections that use the most memory, while all together use too much.</summary>
    public void LimitMemory(NodeConnection grown)
    {
        var limit = Math.Max(Options.MaxBufferedBytes, 2L * (Options.MaxBodyBytes + Frame.HeaderBytes));
        // Most connections stay below an equal share, and need no sum.
        if (grown.BufferedBytes <= limit / Math.Max(Options.MaxConnections, _open.Count))
            return;
        while (_open.Sum(each => each.BufferedBytes) > limit)
            _open.MaxBy(each => each.BufferedBytes)!.Close($"buffers exceed {limit} bytes (MaxBufferedBytes)");
    }

    public void Dispose()
    {
        IsDisposed = true;
        _listener?.Dispose();
        _stallCheck.Dispose();
        _open.ToList().ForEach(connection => connection.Close(problem: null));
    }

    /// <summary>At the limit, the client that has been silent for longest makes room. Servers come last.</summary>
    private void Accept(IConnection connection)
    {
        if (_open.Count >= Options.MaxConnections
            && _open.FindAll(each => each.IsAccepted) is var accepted && accepted.Count >= Options.MaxConnections)
        {
            accepted.MinBy(each => (IsServer(each.Name), each.HeardAt))!
                .Close($"the node has {Options.MaxConnections} connections (MaxConnections)");
        }

        Add(connection, dialled: null);
    }

    /// <summary>Carries the frames of the node to itself, in a later turn of its loop.</summary>
    private sealed class Loopback(NodeConnections owner, NodeLoop loop) : ISender
    {
        public string Name => owner.Name;

        public int RunningHandlers { get; set; }

        public void Send(OutgoingFrame frame) => loop.Post(_ => Deliver(frame), null);

        private void Deliver(OutgoingFrame frame)
        {
            if (!owner.IsDisposed)
                owner.Receive(this, Frame.Peek(frame.Bytes));
        }
    }
}
