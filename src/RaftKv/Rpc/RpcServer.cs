using Microsoft.Extensions.Logging;
using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Scheduling;
using RaftKv.Wire;

namespace RaftKv.Rpc;

/// <summary>
/// Accepts connections of servers and clients, and passes their requests to the services of the node. Use it on the
/// loop only.
/// </summary>
/// <remarks>
/// <see cref="AcceptedConnections"/> limits the connections. Each <see cref="RpcServerConnection"/> checks the hello,
/// and gives every request to an <see cref="IRpcService"/>, with an <see cref="RpcReply"/> for the answer. On the other
/// side, an <see cref="RpcDialer"/> keeps one connection: for the calls of an <see cref="RpcChannel"/>, or for the Raft
/// messages of a <see cref="PeerLink"/>.
/// </remarks>
internal sealed class RpcServer : IDisposable
{
    private readonly IDisposable _listener;
    private readonly Dictionary<Route, IRpcService> _services = [];

    /// <summary>Starts to listen.</summary>
    /// <exception cref="IOException">The address cannot be bound.</exception>
    public RpcServer(NodePlatform platform, RpcIdentity self, string address, RpcOptions options)
    {
        (Platform, Self, Options) = (platform, self, options);
        Logger = platform.Logging.CreateLogger<RpcServer>();
        Outdated = new OutdatedClients(platform.Time);
        Refusals = new ThrottledWarnings(Logger, platform.Time, "Refused");
        Closings = new ThrottledWarnings(Logger, platform.Time, "Closed the connection from");
        Frames = new FrameWriter(options.MaxBodyBytes);
        Turns = new TurnBudget(options.Sizes, turn => platform.Loop.Post(static turn => ((Action)turn!)(), turn))
        {
            TurnNumber = () => platform.Loop.TurnNumber,
        };
        _listener = platform.Network.Listen(address, Accept);
        Accepted = new AcceptedConnections(options, platform.Time);
    }

    internal NodePlatform Platform { get; }

    internal RpcIdentity Self { get; }

    /// <summary>Returns the id of the cluster's founding; 0 if it is unknown.</summary>
    internal Func<ulong> Founding { get; init; } = static () => 0;

    /// <summary>The cluster that has told this server of its members. It counts while there is no data.</summary>
    internal (ulong Founding, ulong Incarnation) HeardCluster { get; set; }

    /// <summary>The fingerprint and incarnation of the cluster whose members this server names; 0: unknown.</summary>
    internal (ulong Founding, ulong Incarnation) NamedCluster =>
        Founding() is not 0 and var own ? (own, Self.Incarnation?.Invoke() ?? 0) : HeardCluster;

    /// <summary>Whether a server is a member of the cluster, as far as this server knows.</summary>
    internal Func<NodeId, bool> IsMember { get; init; } = static _ => false;

    /// <summary>Called with the hello of each other server, before it is welcomed or refused.</summary>
    internal Action<Hello> Greeted { get; init; } = static _ => { };

    /// <summary>Called after this server has refused another server's connection.</summary>
    internal Action<RefusedServer> Refused { get; init; } = static _ => { };

    /// <summary>Called with the hello of each dialler that is welcomed.</summary>
    internal Action<Hello> Welcomed { get; init; } = static _ => { };

    internal RpcOptions Options { get; }

    internal ILogger Logger { get; }

    /// <summary>The clients of this cluster that were refused for their release.</summary>
    internal OutdatedClients Outdated { get; }

    /// <summary>Warns about diallers that have not been admitted.</summary>
    internal ThrottledWarnings Refusals { get; }

    /// <summary>Warns about clients and servers that had been admitted.</summary>
    internal ThrottledWarnings Closings { get; }

    /// <summary>The refusals of all ports and groups of the node.</summary>
    internal RefusalCounts RefusalCounts { get; } = new();

    internal FrameWriter Frames { get; }

    internal AcceptedConnections Accepted { get; }

    /// <summary>The budget of the node's turns. Replies count towards it.</summary>
    internal TurnBudget Turns { get; }

    /// <summary>Registers the service for a route, or replaces it.</summary>
    public void Register(Route route, IRpcService service) => _services[route] = service;

    /// <summary>Removes the services of a group.</summary>
    public void Remove(GroupId group)
    {
        foreach (var route in _services.Keys.Where(route => route.Group == group).ToArray())
            _services.Remove(route);
    }

    /// <summary>The service for a route; <see langword="null"/> if there is none.</summary>
    public IRpcService? Find(Route route) =>
        _services.TryGetValue(route, out var service) ? service
        : _services.GetValueOrDefault(route with { Group = Route.AnyGroup });

    /// <summary>Stops listening and closes every connection.</summary>
    public void Dispose()
    {
        _listener.Dispose();
        Accepted.Dispose();
    }

    private void Accept(IConnection connection)
    {
        if (Accepted.FreeSlot() is { } full)
        {
            Refusals.Add(connection.RemoteAddress, full);
            connection.Dispose();
            return;
        }

        var accepted = new RpcServerConnection(this, connection);
        Accepted.Add(accepted);
        connection.Start(accepted);
    }
}
