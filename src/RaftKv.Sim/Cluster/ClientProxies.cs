using RaftKv.Platform;

namespace RaftKv.Sim.Cluster;

/// <summary>
/// The proxies between clients and servers, such as sidecars. A proxy that has lost its server takes the client's bytes
/// as before, and never closes the connection. New connections work.
/// </summary>
internal sealed class ClientProxies
{
    private int _generation;

    /// <summary>The network of a client behind a proxy.</summary>
    public INetwork Before(INetwork network) => new Proxy(this, network);

    /// <summary>Lets all open connections go silent for good.</summary>
    public void LoseServers() => _generation++;

    private sealed class Proxy(ClientProxies proxies, INetwork network) : INetwork
    {
        public IDisposable Listen(string address, Action<IConnection> accept) => network.Listen(address, accept);

        public async ValueTask<ConnectResult> ConnectAsync(string address, CancellationToken cancellationToken)
        {
            var result = await network.ConnectAsync(address, cancellationToken);
            return result.Connection is { } open ? result with { Connection = new Forwarded(proxies, open) } : result;
        }
    }

    private sealed class Forwarded(ClientProxies proxies, IConnection server) : IConnection, IConnectionHandler
    {
        private readonly int _generation = proxies._generation;
        private IConnectionHandler? _client;

        public string RemoteAddress => server.RemoteAddress;

        public int UnsentBytes => IsSilent ? 0 : server.UnsentBytes;

        private bool IsSilent => _generation != proxies._generation;

        public void Start(IConnectionHandler handler)
        {
            _client = handler;
            server.Start(this);
        }

        public bool Send(ReadOnlySpan<byte> frames) => IsSilent || server.Send(frames);

        public void Received(ReadOnlySpan<byte> bytes)
        {
            if (!IsSilent)
                _client!.Received(bytes);
        }

        public void Closed(string reason)
        {
            if (!IsSilent)
                _client!.Closed(reason);
        }

        public void Dispose() => server.Dispose();
    }
}
