using RaftKv.Platform;

namespace RaftKv.Sim.Programs;

/// <summary>The sockets of a process.</summary>
internal sealed class ProcessSockets(ProgramProcess process)
{
    private const ushort FirstEphemeralPort = 32768;

    private readonly Dictionary<nint, ProgramSocket> _open = [];
    private readonly Dictionary<ushort, IDisposable> _ports = [];
    private ushort _nextPort = FirstEphemeralPort;

    private uint OwnAddress => Endpoint.AddressOf(process.Host.Node.Index);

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
        if (socket.IsListening && !Listeners(socket.Local.Port).Any() && _ports.Remove(socket.Local.Port, out var port))
            port.Dispose();
        return true;
    }

    public int Bind(ProgramSocket socket, Endpoint local)
    {
        if (local.Port == 0)
            local = local with { Port = NextPort() };
        if (_open.Values.Any(other => other != socket && other.Local == local && other.IsVersion6 == socket.IsVersion6
            && !other.IsConnected))
            return SocketError.AddressInUse;
        socket.Local = local;
        return SocketError.None;
    }

    public int Listen(ProgramSocket socket)
    {
        if (socket.Local.Port == 0)
            Bind(socket, default);
        var port = socket.Local.Port;
        socket.Listen();
        if (!_ports.ContainsKey(port))
            _ports.Add(port, process.Network.Listen($"{process.Host.Node.Name}:{port}", peer => Accept(port, peer)));
        return SocketError.None;
    }

    public int Connect(ProgramSocket socket, Endpoint remote)
    {
        if (socket.Local.Port == 0)
            socket.Local = new Endpoint(OwnAddress, NextPort());
        var address = remote.Address is Endpoint.Any or Endpoint.Loopback ? OwnAddress : remote.Address;
        var host = process.Host.World.Nodes.FirstOrDefault(node => Endpoint.AddressOf(node.Index) == address);
        return socket.Connect(
            remote with { Address = address }, host is null ? null : $"{host.Name}:{remote.Port}");
    }

    private IEnumerable<ProgramSocket> Listeners(ushort port) =>
        _open.Values.Where(socket => socket.IsListening && socket.Local.Port == port);

    private void Accept(ushort port, IConnection connection)
    {
        if (Listeners(port).FirstOrDefault() is not { } listener)
        {
            connection.Dispose();
            return;
        }

        var peer = process.Host.World.Nodes.First(node => node.Name == connection.RemoteAddress);
        var socket = new ProgramSocket(process, listener.IsVersion6);
        socket.Adopt(
            connection, new Endpoint(OwnAddress, port), new Endpoint(Endpoint.AddressOf(peer.Index), NextPort()));
        listener.AddPending(socket);
    }

    private ushort NextPort() => _nextPort == ushort.MaxValue ? _nextPort = FirstEphemeralPort : _nextPort++;
}
