using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using RaftKv.Hosting.Sockets;

namespace RaftKv.Node.Http;

/// <summary>
/// Accepts a limited number of HTTP connections. When all places are taken, a new connection takes the place of the one
/// that was idle for longest, so idle ones cannot keep a health check out. The same happens when file handles are
/// scarce.
/// </summary>
internal sealed class HttpConnections(IConnectionListenerFactory transport, int most) : IConnectionListenerFactory
{
    private readonly object _gate = new();
    private readonly Dictionary<string, Place> _places = new(StringComparer.Ordinal);
    private long _lastUse;

    /// <inheritdoc/>
    public async ValueTask<IConnectionListener> BindAsync(
        EndPoint endpoint, CancellationToken cancellationToken = default) =>
        new Listener(this, await transport.BindAsync(endpoint, cancellationToken));

    /// <summary>Records that a request begins or ends on a connection.</summary>
    public void Use(string connectionId, bool isBusy)
    {
        lock (_gate)
        {
            if (_places.TryGetValue(connectionId, out var place))
                (place.IsBusy, place.LastUse) = (isBusy, ++_lastUse);
        }
    }

    private void Add(ConnectionContext connection)
    {
        Place? idle = null;
        var areHandlesScarce = connection.Features.Get<IConnectionSocketFeature>()?.Socket is { } socket
            && FileHandles.Of(socket) > FileHandles.HighestForConnections;
        lock (_gate)
        {
            if (_places.Count >= (areHandlesScarce ? 1 : most))
            {
                idle = _places.Values.MinBy(place => (place.IsBusy, place.LastUse))!;
                _places.Remove(idle.Connection.ConnectionId);
            }

            _places.Add(connection.ConnectionId, new Place(connection) { LastUse = ++_lastUse });
        }

        idle?.Connection.Abort(new ConnectionAbortedException("another connection needs the place"));
        connection.ConnectionClosed.UnsafeRegister(
            static (closed, _) =>
            {
                var (connections, id) = ((HttpConnections, string))closed!;
                lock (connections._gate)
                    connections._places.Remove(id);
            },
            (this, connection.ConnectionId));
    }

    private sealed class Place(ConnectionContext connection)
    {
        public ConnectionContext Connection => connection;

        public bool IsBusy { get; set; }

        public long LastUse { get; set; }
    }

    private sealed class Listener(HttpConnections connections, IConnectionListener listener) : IConnectionListener
    {
        public EndPoint EndPoint => listener.EndPoint;

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
        {
            var connection = await listener.AcceptAsync(cancellationToken);
            if (connection is not null)
                connections.Add(connection);
            return connection;
        }

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default) =>
            listener.UnbindAsync(cancellationToken);

        public ValueTask DisposeAsync() => listener.DisposeAsync();
    }
}
