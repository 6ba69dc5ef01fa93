using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Rpc;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>
/// Listens for a node that does not know yet how it starts. It tells founders whether they may count on the node, and
/// notes the servers that take it for a member. It neither votes nor stores anything.
/// </summary>
internal sealed class BlankServer : IRpcService, IDisposable
{
    private readonly RpcServer _server;
    private readonly NodeId _id;
    private readonly ClassPermissions? _permissions;
    private readonly SortedSet<string> _callers = new(StringComparer.Ordinal);

    /// <summary>Starts to listen.</summary>
    /// <exception cref="IOException">The address cannot be bound.</exception>
    public BlankServer(KvServerOptions options, NodePlatform platform)
    {
        _id = options.Replica.Raft.Id;
        _permissions = options.Permissions;
        var self = new RpcIdentity(options.ClusterId, _id, options.Address) { Versions = options.Versions };
        _server = new RpcServer(platform, self, options.ListenAddress ?? options.Address, options.Rpc)
        {
            Refused = caller => Note(caller.Address),
        };
        _server.Register(new Route(ServiceId.Administration, Route.AnyGroup), this);
        _server.Register(new Route(ServiceId.Consensus, Route.AnyGroup), this);
    }

    /// <summary>The addresses of the servers that have called.</summary>
    public IReadOnlyCollection<string> Callers => _callers;

    /// <summary>Whether the node knows that the cluster exists. Then nobody may found it again.</summary>
    public bool HasSeenCluster { get; set; }

    /// <summary>Returns the time within which a leader dials a node that it misses.</summary>
    public static TimeSpan TimeToListen(KvServerOptions options) =>
        options.Replica.Raft.HeartbeatInterval + (2 * options.Rpc.MaxBackoff);

    private ServerStatus Status =>
        ServerStatus.Blank(_id) with { IsStarting = HasSeenCluster, Release = Release.Version };

    /// <inheritdoc/>
    public void OnRequest(in Frame request, RpcReply reply) => reply.Send(
        AdministrationCodec.TryRead(request.Body, out var asked, out _) && asked is StatusRequest
            ? _permissions?.RefusalOf(asked, reply) ?? new KvReply(KvStatus.Ok) { Server = Status }
            : new KvReply(KvStatus.NotLeader));

    /// <inheritdoc/>
    public string? OnMessage(in Frame message, Hello sender)
    {
        Note(sender.Address);
        return null;
    }

    /// <summary>Stops listening.</summary>
    public void Dispose() => _server.Dispose();

    private void Note(string address)
    {
        if (address.Length > 0 && _callers.Count < Configuration.MaxMembers)
            _callers.Add(address);
    }
}
