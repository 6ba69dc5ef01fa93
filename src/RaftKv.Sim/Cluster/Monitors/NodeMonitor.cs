using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Cluster;

/// <summary>Follows one process of a node from outside: what it logs, and what passes its port.</summary>
internal sealed class NodeMonitor
{
    private readonly SimWorld _world;
    private readonly Func<KvServer?> _server;

    /// <param name="world">The world.</param>
    /// <param name="options">The options with which the node starts.</param>
    /// <param name="time">The node's clock.</param>
    /// <param name="server">Returns the server of the first group; null while it starts.</param>
    public NodeMonitor(SimWorld world, KvServerOptions options, TimeProvider time, Func<KvServer?> server)
    {
        _world = world;
        _server = server;
        Options = options;
        Time = time;
        Log = new LogClaims(this);
        Administration = new AdministrationClaims(this);
    }

    public KvServerOptions Options { get; }

    public TimeProvider Time { get; }

    public KvServer? Server => _server();

    public LogClaims Log { get; }

    public AdministrationClaims Administration { get; }

    /// <summary>The accepted connections that are open.</summary>
    public List<PortTap> Connections { get; } = [];

    /// <summary>The bytes of Raft's messages that have arrived from each node.</summary>
    public Dictionary<NodeId, long> ReceivedBytes { get; } = [];

    public INetwork Tap(INetwork network) => new TappedNetwork(network, connection =>
    {
        Connections.Add(new PortTap(this, connection.RemoteAddress));
        return Connections[^1];
    });

    public void Fail(string problem) => _world.Fail(ServerReports.Property, $"{Options.Address} {problem}");
}
