using RaftKv.Consensus;
using RaftKv.Scheduling;

namespace RaftKv.Rpc;

/// <summary>
/// The accepted connections of a server, with limits on their number, idle time and memory. A part of each limit is
/// reserved for other servers, so clients cannot use it up. One timer checks all connections, so a message costs no
/// timer.
/// </summary>
internal sealed class AcceptedConnections : IDisposable
{
    private const int ReservedForServers = Configuration.MaxMembers;

    private static readonly TimeSpan _refusalLasts = TimeSpan.FromSeconds(10);

    private readonly SortedDictionary<long, RpcServerConnection> _all = [];
    private readonly RpcOptions _options;
    private readonly TimeProvider _time;
    private readonly ITimer _timer;
    private readonly MemoryShare _clients;
    private readonly MemoryShare _servers;
    private long _lastNumber;
    private long _lastActivity;
    private (string Reason, long At)? _refusal;

    public AcceptedConnections(RpcOptions options, TimeProvider time)
    {
        (_options, _time) = (options, time);
        // Each share holds at least two messages of the largest size.
        var reserved = Math.Max(options.MaxBufferedBytes / 4, 2L * options.MaxBodyBytes);
        _servers = new MemoryShare(reserved);
        _clients = new MemoryShare(Math.Max(options.MaxBufferedBytes - reserved, 2L * options.MaxBodyBytes));
        _timer = time.CreateTimer(_ => CheckProgress(), null, options.StallTimeout, options.StallTimeout);
    }

    /// <summary>The number of connections, including those that have not identified themselves.</summary>
    public int Count => _all.Count;

    public IEnumerable<RpcServerConnection> All => _all.Values;

    /// <summary>Why a connection was refused in the last seconds; <see langword="null"/> if none was.</summary>
    public string? RecentRefusal =>
        _refusal is var (reason, at) && _time.GetElapsedTime(at) < _refusalLasts ? reason : null;

    /// <summary>The connections of clients and servers, and the memory they use.</summary>
    public ServerConnections Counts
    {
        get
        {
            var clients = 0;
            var servers = 0;
            long bytes = 0;
            foreach (var connection in _all.Values)
            {
                clients += connection.Kind == DiallerKind.Client ? 1 : 0;
                servers += connection.Kind == DiallerKind.Server ? 1 : 0;
                bytes += connection.BufferedBytes;
            }

            return new ServerConnections(clients, servers, bytes);
        }
    }

    /// <summary>
    /// Frees a slot for a new connection. If necessary, it closes the connection that was idle for longest. So a flood
    /// of idle connections costs other clients a reconnect but does not lock them out.
    /// </summary>
    /// <returns>The reason if there is no slot; otherwise <see langword="null"/>.</returns>
    public string? FreeSlot() =>
        _all.Count < _options.MaxConnections + ReservedForServers
        || CloseLongestIdle(_all.Values.Where(static connection => connection.Kind != DiallerKind.Server))
        // The new connection may be a member's, and servers that are no members may hold all reserved slots.
        || CloseLongestIdle(_all.Values)
            ? null
            : Refuse($"all {_all.Count} connections are in use");

    /// <summary>Enters the memory of the connections in the node's account.</summary>
    public void CountIn(MemoryAccount account) => _clients.Account = _servers.Account = account;

    /// <summary>Adds a connection.</summary>
    public void Add(RpcServerConnection connection)
    {
        connection.Number = ++_lastNumber;
        connection.Share = _clients;
        _all.Add(connection.Number, connection);
    }

    /// <summary>Admits a dialler that has identified itself, if its kind has a free slot.</summary>
    /// <returns>The reason if there is no slot; otherwise <see langword="null"/>.</returns>
    public string? Admit(RpcServerConnection connection)
    {
        var kind = connection.Kind;
        var most = kind == DiallerKind.Server ? ReservedForServers : _options.MaxConnections;
        if (kind == DiallerKind.Server)
            connection.Share = _servers;
        if (_all.Count <= most)
            return null;
        var others = _all.Values.Where(other => other.Kind == kind && other != connection).ToArray();
        if (others.Length < most || CloseLongestIdle(others, forMember: connection.IsMember))
            return null;
        return Refuse($"all {most} connections of {(kind == DiallerKind.Server ? "servers" : "clients")} are in use");
    }

    /// <summary>Removes a closed connection.</summary>
    public void Remove(RpcServerConnection connection)
    {
        if (_all.Remove(connection.Number))
            connection.Share = null;
    }

    /// <summary>
    /// The next number of an activity. It orders connections by their last activity without reading a clock.
    /// </summary>
    public long NextActivity() => ++_lastActivity;

    /// <summary>
    /// Closes the connections that use the most memory if their share is exceeded. Called whenever a connection may use
    /// more memory than before.
    /// </summary>
    public void LimitMemory(RpcServerConnection changed)
    {
        changed.UpdateShare();
        if (changed.Share is not { IsExceeded: true } share)
            return;
        // The other connections may have sent some bytes since they were last measured.
        var sharing = _all.Values.Where(connection => connection.Share == share).ToArray();
        foreach (var connection in sharing)
            connection.UpdateShare();
        foreach (var connection in sharing.OrderByDescending(connection => connection.BufferedBytes))
        {
            if (!share.IsExceeded)
                return;
            connection.Close(
                $"connections hold {share.Bytes} bytes of unfinished messages and unread replies, "
                + $"more than {share.MaxBytes}; this one held {connection.BufferedBytes}");
        }
    }

    /// <summary>Closes every connection.</summary>
    public void Dispose()
    {
        _timer.Dispose();
        foreach (var connection in _all.Values.ToArray())
            connection.Dispose();
    }

    /// <summary>
    /// Closes the connection that was idle for longest. Anybody can say that it is a server, so members of the cluster
    /// are closed last, and only for another member.
    /// </summary>
    private bool CloseLongestIdle(IEnumerable<RpcServerConnection> closable, bool forMember = false)
    {
        // Near clients that come and go would always replace a far one before its first request. But a flood of
        // greetings must not replace the clients that work.
        var sparesNew = _all.Values.Count(connection => connection.IsNewClient) <= _options.MaxConnections / 2;
        // Servers send no requests here, so a request does not protect a connection that says it is a server.
        var idle = closable
            .Where(connection => connection.Kind == DiallerKind.Server || !connection.IsBusy)
            .MinBy(connection => (connection.IsMember, sparesNew && connection.IsNewClient, connection.LastActivity));
        if (idle is { IsMember: true } && !forMember)
            return false;
        idle?.Close($"{_all.Count} connections are open, and this one was idle for longest");
        return idle is not null;
    }

    private string Refuse(string reason)
    {
        _refusal = (reason, _time.GetTimestamp());
        return reason;
    }

    private void CheckProgress()
    {
        foreach (var connection in _all.Values.ToArray())
            connection.CheckProgress();
    }
}
