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
    private readonly TimeProvider _time;
    private readonly SortedDictionary<string, Caller> _callers = new(StringComparer.Ordinal);

    /// <summary>Starts to listen.</summary>
    /// <exception cref="IOException">The address cannot be bound.</exception>
    public BlankServer(RaftNodeOptions options, NodePlatform platform)
    {
        _id = options.Id;
        _permissions = options.Permissions;
        _time = platform.Time;
        var self = new RpcIdentity(options.ClusterId, _id, options.Address) { Versions = options.Versions };
        _server = new RpcServer(platform, self, options.ListenAddress ?? options.Address, options.Rpc)
        {
            Greeted = hello => Note(hello.Address, hasIncarnation: hello.Incarnation != 0),
        };
        _server.Register(new Route(ServiceId.Administration, Route.AnyGroup), this);
        _server.Register(new Route(ServiceId.Consensus, Route.AnyGroup), this);
    }

    /// <summary>The addresses of the servers that have called.</summary>
    public IReadOnlyCollection<string> Callers => _callers.Keys;

    /// <summary>The callers that are bound to an incarnation, so that their cluster has had a leader.</summary>
    public IEnumerable<string> BoundCallers =>
        _callers.Where(caller => caller.Value.HasIncarnation).Select(caller => caller.Key);

    /// <summary>Whether the node knows that the cluster exists. Then nobody may found it again.</summary>
    public bool HasSeenCluster { get; set; }

    /// <summary>The disk from which the node reads its data; <see langword="null"/> if it has none.</summary>
    public MeteredDisk? Reading { get; init; }

    private ServerStatus Status => ServerStatus.Blank(_id) with
    {
        IsStarting = HasSeenCluster || BoundCallers.Any(),
        StartBytesRead = Reading?.BytesRead ?? 0,
        StartBytes = Reading?.BytesToRead ?? 0,
        Release = Release.Version,
    };

    /// <inheritdoc/>
    public void OnRequest(in Frame request, RpcReply reply) => reply.Send(
        AdministrationCodec.TryRead(request.Body, out var asked, out _) && asked is StatusRequest
            ? _permissions?.RefusalOf(asked, reply) ?? new KvReply(KvStatus.Ok) { Server = Status }
            : new KvReply(KvStatus.NotLeader));

    /// <inheritdoc/>
    public string? OnMessage(in Frame message, Hello sender)
    {
        // The sender may have learned its incarnation after its hello.
        Note(sender.Address, sender.Incarnation != 0 || new IncarnationStamp(message.Correlation).IsBound);
        return null;
    }

    /// <summary>Forgets the callers that have had no connection for some time. Call this regularly.</summary>
    public void ForgetCallersAfter(TimeSpan absence)
    {
        foreach (var (address, caller) in _callers.ToArray())
        {
            // A caller's heartbeats may be much rarer than this node's own.
            if (_server.Accepted.All.Any(connection => connection.ServerAddress == address))
                Note(address, caller.HasIncarnation);
            else if (_time.GetElapsedTime(caller.SeenAt) > absence)
                _callers.Remove(address);
        }
    }

    /// <summary>Stops listening.</summary>
    public void Dispose() => _server.Dispose();

    private void Note(string address, bool hasIncarnation)
    {
        if (_callers.ContainsKey(address) || (address.Length > 0 && _callers.Count < Configuration.MaxMembers))
            _callers[address] = new Caller(_time.GetTimestamp(), hasIncarnation);
    }

    private readonly record struct Caller(long SeenAt, bool HasIncarnation);
}
