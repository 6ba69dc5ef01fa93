using RaftKv.Platform;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>The sockets of a process.</summary>
internal sealed class ProcessSockets(ProgramProcess process)
{
    private const ushort FirstEphemeralPort = 32768;

    private readonly Dictionary<nint, ProgramSocket> _open = [];
    private readonly Dictionary<(ushort Port, bool IsLocal), IDisposable> _ports = [];

    /// <summary>Goes on after a restart, because a peer may still have a connection from an earlier port.</summary>
    private ushort _nextPort = process.Host.Processes is [.., var last] ? last.Sockets._nextPort : FirstEphemeralPort;

    /// <summary>Whether the process has ever listened at a port.</summary>
    public bool HasListened { get; private set; }

    /// <summary>The indexes of the hosts to which the process has tried to connect.</summary>
    public HashSet<int> CalledHosts { get; } = [];

    private uint OwnAddress => Endpoint.AddressOf(process.Host.Node.Index);

    private string OwnName => process.Host.Node.Name;

    public ProgramSocket? Find(nint descriptor) => _open.GetValueOrDefault(descriptor);

    public nint Add(ProgramSocket socket)
    {
        var descriptor = process.NextDescriptor();
        _open.Add(descriptor, socket);
        return descriptor;
    }

    public bool Close(nint descriptor)
    {
        if (!_open.Remove(descriptor, out var socket))
            return false;
        socket.Close();
        StopListening(socket);
        return true;
    }

    public void StopListening(ProgramSocket socket)
    {
        if (!socket.IsListening)
            return;
        socket.StopListening();
        OpenOrClose(socket.Local.Port);
    }

    public int Bind(ProgramSocket socket, Endpoint local)
    {
        if (local.Port == 0)
            local = local with { Port = FreePort() };
        if (local.Port == 0)
            return SocketError.AddressInUse;
        if (_open.Values.Any(other => other != socket && other.Local == local && other.IsVersion6 == socket.IsVersion6
            && !other.IsConnected))
            return SocketError.AddressInUse;
        socket.Local = local;
        return SocketError.None;
    }

    public int Listen(ProgramSocket socket)
    {
        if (socket.Local.Port == 0 && Bind(socket, default) != SocketError.None)
            return SocketError.AddressInUse;
        socket.Listen();
        HasListened = true;
        OpenOrClose(socket.Local.Port);
        return SocketError.None;
    }

    public int Connect(ProgramSocket socket, Endpoint remote)
    {
        var isLocal = IsLoopback(remote.Address) || remote.Address == Endpoint.Any;
        if (socket.Local.Port == 0)
            socket.Local = new Endpoint(isLocal ? Endpoint.Loopback : OwnAddress, FreePort());
        if (socket.Local.Port == 0)
            return SocketError.AddressInUse;
        if (isLocal)
            return socket.Connect(remote with { Address = Endpoint.Loopback }, AddressOf(OwnName, remote.Port, true));
        var host = process.Host.World.Nodes.FirstOrDefault(node => Endpoint.AddressOf(node.Index) == remote.Address);
        if (host is not null)
            CalledHosts.Add(host.Index);
        var network = process.Host.World.Network;
        if (host is not null && network.ListenerAt(AddressOf(host.Name, remote.Port, isLocal: false)) is null
            && network.ListenerAt(AddressOf(host.Name, remote.Port, isLocal: true)) is not null)
            Unsupported.Hint(
                $"{host.Name} listens at port {remote.Port} only on localhost, so {OwnName} cannot reach it. Let it "
                + $"listen on all addresses, for example with --urls http://*:{remote.Port}.");
        socket.LeadsToDatabase = host is not null && process.Host.Options.Services.Any(
            service => service.ConnectionString is not null && service.Hosts.Contains(host.Name));
        return socket.Connect(remote, host is null ? null : AddressOf(host.Name, remote.Port, false));
    }

    private static bool IsLoopback(uint address) => address >> 24 == 127;

    /// <summary>The simulated network has two addresses for a port: one for the host itself, and one for all.</summary>
    private static string AddressOf(string host, ushort port, bool isLocal) =>
        isLocal ? $"{host}:localhost:{port}" : $"{host}:{port}";

    /// <summary>Lets the network accept those connections to a port for which there is a listening socket.</summary>
    private void OpenOrClose(ushort port)
    {
        foreach (var isLocal in (bool[])[false, true])
        {
            if (!Listeners(port, isLocal).Any())
            {
                if (_ports.Remove((port, isLocal), out var listener))
                    listener.Dispose();
            }
            else if (!_ports.ContainsKey((port, isLocal)))
            {
                _ports[(port, isLocal)] =
                    process.Network.Listen(AddressOf(OwnName, port, isLocal), peer => Accept(port, isLocal, peer));
            }
        }
    }

    private IEnumerable<ProgramSocket> Listeners(ushort port, bool isLocal) =>
        _open.Values.Where(socket => socket.IsListening && socket.Local.Port == port
            && (socket.Local.Address == Endpoint.Any || IsLoopback(socket.Local.Address) == isLocal));

    private void Accept(ushort port, bool isLocal, IConnection connection)
    {
        if (Listeners(port, isLocal).FirstOrDefault() is not { } listener)
        {
            connection.Dispose();
            return;
        }

        var peer = process.Host.World.Nodes.First(node => node.Name == connection.RemoteAddress);
        var socket = new ProgramSocket(process, listener.IsVersion6);
        var (own, other) = isLocal
            ? (Endpoint.Loopback, Endpoint.Loopback)
            : (OwnAddress, Endpoint.AddressOf(peer.Index));
        socket.Options.Inherit(listener.Options);
        var peerPort = ((SimConnection)connection).ClientPort ?? NextPort();
        socket.Adopt(connection, new Endpoint(own, port), new Endpoint(other, peerPort));
        listener.AddPending(socket);
    }

    /// <summary>Returns an ephemeral port that no socket has; 0: all are in use.</summary>
    private ushort FreePort()
    {
        var used = _open.Values.Select(socket => socket.Local.Port).ToHashSet();
        for (var left = ushort.MaxValue - FirstEphemeralPort; left >= 0; left--)
        {
            var port = NextPort();
            if (!used.Contains(port))
                return port;
        }

        return 0;
    }

    private ushort NextPort() => _nextPort == ushort.MaxValue ? _nextPort = FirstEphemeralPort : _nextPort++;
}
