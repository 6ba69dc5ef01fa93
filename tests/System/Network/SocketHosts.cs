using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using RaftKv.Hosting.Sockets;
using RaftKv.Hosting.Threading;
using RaftKv.Platform;
using RaftKv.Rigs;
using RaftKv.Rpc;
using Xunit;

namespace RaftKv.SystemTests.Network;

public sealed class RealNetworkTests() : NetworkContract(new SocketHosts())
{
    [TcpRepairFact]
    public Task A_half_open_connection_ends_only_when_it_is_used() => HalfOpenConnectionEndsOnlyWhenItIsUsedAsync();
}

/// <summary>The sockets that other systems than Linux use.</summary>
public sealed class PortableNetworkTests() : NetworkContract(new SocketHosts(isPortable: true))
{
    [TcpRepairFact]
    public Task A_half_open_connection_ends_only_when_it_is_used() => HalfOpenConnectionEndsOnlyWhenItIsUsedAsync();
}

public sealed class TlsNetworkTests() : NetworkContract(new SocketHosts(hasTls: true));

public sealed class PortableTlsNetworkTests() : NetworkContract(new SocketHosts(isPortable: true, hasTls: true));

/// <summary>Runs both hosts on one loop, so that a condition can read the state of both.</summary>
internal sealed class SocketHosts : TwoHosts
{
    private const int MaxUnsentBytes = 1024 * 1024;

    private readonly List<Exception> _failures = [];
    private readonly List<IDisposable> _owned = [];
    private readonly TestCertificates? _certificates;
    private readonly LoopThread _loop;
    private readonly SocketNetwork _client;
    private readonly SocketNetwork _server;

    public SocketHosts(bool isPortable = false, bool hasTls = false)
    {
        _loop = new LoopThread("network contract", _failures.Add, isPortable);
        _certificates = hasTls ? new TestCertificates() : null;
        _client = Create(_certificates?.Clients);
        _server = Create(_certificates?.Nodes);
    }

    public override string Address { get; } = $"127.0.0.1:{LoopbackPorts.First(1)}";

    internal override INetwork Client => _client;

    internal override INetwork Server => _server;

    public override Task OnClientAsync(Action action) => _loop.RunAsync(action);

    public override Task OnServerAsync(Action action) => _loop.RunAsync(action);

    public override Task UntilAsync(string what, Func<bool> condition) =>
        Eventually.HoldsAsync(what, () => _loop.RunAsync(() => Task.FromResult(condition())));

    public override Task SettleAsync() => Task.Delay(300);

    /// <summary>A listener with a full queue, so the operating system ignores further connections.</summary>
    public override string SilentAddress()
    {
        var listener = Keep(new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp));
        listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen(1);
        for (var i = 0; i < 8; i++)
        {
            var socket = Keep(new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp));
            socket.Blocking = false;
            Assert.Throws<SocketException>(() => socket.Connect(listener.LocalEndPoint!));
        }

        return listener.LocalEndPoint!.ToString()!;
    }

    /// <summary>Closes a socket without telling the peer, with Linux's repair mode. This needs a privilege.</summary>
    internal override async Task<Endpoint> ConnectToVanishedAsync()
    {
        using var listener = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen();
        var (connection, _) = await DialAsync(listener.LocalEndPoint!.ToString()!);
        using var peer = await listener.AcceptAsync();
        TcpRepairFactAttribute.Repair(peer);
        peer.Dispose();
        var client = new Endpoint(connection!);
        await OnClientAsync(client.Start);
        return client;
    }

    public override void Dispose()
    {
        _loop.Dispose();
        _client.Dispose();
        _server.Dispose();
        _owned.ForEach(owned => owned.Dispose());
        _certificates?.Dispose();
        Assert.Empty(_failures);
    }

    private SocketNetwork Create(TlsOptions? tls) => new(
        _loop, NullLogger.Instance, MaxUnsentBytes,
        credentials: tls is null ? null : new TlsCredentials(tls, NullLogger.Instance));

    private Socket Keep(Socket socket)
    {
        _owned.Add(socket);
        return socket;
    }
}
