using Microsoft.AspNetCore.Connections;

namespace RaftKv.Etcd.Calls;

/// <summary>
/// A few HTTP connections for health checks and administrators. When all places are taken, a new connection takes the
/// place of the one that was idle for longest, so idle ones cannot keep a health check out. Any thread may use it.
/// </summary>
internal sealed class SpareConnections
{
    /// <summary>The usual number of places.</summary>
    public const int Most = 32;

    private readonly Lock _gate = new();
    private readonly Dictionary<string, Place> _places = new(StringComparer.Ordinal);
    private long _lastUse;

    /// <summary>Adds a connection until it closes. Closes another one if <paramref name="most"/> are open.</summary>
    public void Add(ConnectionContext connection, int most = Most)
    {
        var id = connection.ConnectionId;
        Place? idle = null;
        lock (_gate)
        {
            if (_places.Count >= most)
            {
                idle = _places.Values.MinBy(place => (place.Requests > 0, place.LastUse))!;
                _places.Remove(idle.Connection.ConnectionId);
            }

            _places.Add(id, new Place(connection) { LastUse = ++_lastUse });
        }

        idle?.Connection.Abort(new ConnectionAbortedException("another connection needs the place"));
        connection.ConnectionClosed.UnsafeRegister(_ => Remove(id), null);
    }

    /// <summary>Frees the place of a connection, and leaves it open.</summary>
    /// <returns>Whether it had one.</returns>
    public bool Remove(string connectionId)
    {
        lock (_gate)
            return _places.Remove(connectionId);
    }

    /// <summary>Records that a request begins or ends on a connection.</summary>
    public void Use(string connectionId, bool isBusy)
    {
        lock (_gate)
        {
            if (!_places.TryGetValue(connectionId, out var place))
                return;
            place.Requests += isBusy ? 1 : -1;
            place.LastUse = ++_lastUse;
        }
    }

    private sealed class Place(ConnectionContext connection)
    {
        public ConnectionContext Connection => connection;

        public int Requests { get; set; }

        public long LastUse { get; set; }
    }
}
