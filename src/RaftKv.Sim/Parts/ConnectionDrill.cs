using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Rpc;
using RaftKv.Sim.World;
using RaftKv.Wire;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Holds a server to the limits in <see cref="RpcOptions"/>: it must close the right connection, neither early nor
/// late.
/// </summary>
internal sealed class ConnectionDrill(SimWorld world) : IConnectionHandler
{
    private const string Property = "a server keeps the limits of its connections";

    private static readonly TimeSpan _moment = TimeSpan.FromMilliseconds(100);

    private readonly SimNode _peers = world.AddNode("peers", _ => { });
    private int _receivedBytes;
    private ulong _lastRequest;

    public void Run()
    {
        // All clients share the room for two of the largest messages.
        var options = new RpcOptions { MaxConnections = 3, MaxBodyBytes = 8000, MaxBufferedBytes = 1 };
        var stall = TimeSpan.FromSeconds(2);
        options = options with { StallTimeout = stall, IdleTimeout = stall * 4 };
        var self = new RpcIdentity(SimCluster.ClusterId, new NodeId(1));
        var server = world.AddNode("strict", platform => _ = new RpcServer(platform, self, "strict", options));
        server.Start();
        _peers.Start();
        var hello = (self with { Node = NodeId.None }).Introduce(NodeId.None).Write(new FrameWriter()).ToArray();
        world.RunFor(world.Choose.Between("begin", _moment, stall));

        RequireEnd(Connect(hello[..^1]), stall, stall, others: 0, "sends half a greeting");
        RequireEnd(Connect([.. hello, .. Request(0), .. Request(9)[..^1]]), stall, stall * 2, others: 0, "stalls");
        var damaged = Request(9);
        // A wrong length would only make the server wait.
        damaged[sizeof(int) + world.Choose.Choose("damage", damaged.Length - sizeof(int))] ^= 1;
        var greeted = Connect(hello);
        var receivedBefore = _receivedBytes;
        Send(greeted, damaged);
        RequireEnd(greeted, TimeSpan.Zero, TimeSpan.Zero, others: 0, "sends a damaged frame");
        if (_receivedBytes > receivedBefore)
            world.Fail(Property, "a frame with a wrong checksum gets an answer");
        var deaf = Connect(hello);
        world.Network.Link(server.Index, _peers.Index).Hold();
        Send(deaf, Request(0));
        RequireEnd(deaf, stall, stall * 2, others: 0, "reads no reply");
        world.Network.Link(server.Index, _peers.Index).Release();

        var large = Request(options.MaxBodyBytes);
        // Another server has memory of its own.
        var helloOfServer = (self with { Node = new NodeId(2), Address = "peers" }).Introduce(self.Node);
        var member = Connect([.. helloOfServer.Write(new FrameWriter()), .. large[..7500]]);
        var active = Connect([.. hello, .. large[..5000]]);
        var greedy = Connect([.. hello, .. large[..7000]]);
        var idle = Connect([.. hello, .. large[..5000]]);
        RequireEnd(greedy, TimeSpan.Zero, TimeSpan.Zero, others: 3, "takes the most of too much memory");
        _peers.Post(member.Dispose);
        Send(idle, large[5000..]);
        Send(active, large[5000..]);
        Connect(hello);
        Connect(hello);
        RequireEnd(idle, TimeSpan.Zero, TimeSpan.Zero, others: 3, "was idle for longest when one too many came");
        world.RunFor(options.IdleTimeout / 2);
        Send(active, Request(0));
        RequireEnd(active, options.IdleTimeout, options.IdleTimeout + (stall * 2), others: 0, "is idle");
    }

    public void Received(ReadOnlySpan<byte> bytes) => _receivedBytes += bytes.Length;

    public void Closed(string reason)
    {
    }

    private static bool IsOpen(SimConnection connection) => connection is { IsOpen: true, IsHalfOpen: false };

    private byte[] Request(int bodyBytes)
    {
        var frame = new byte[Frame.HeaderBytes + bodyBytes];
        Frame.Seal(frame, FrameKind.Request, default, ++_lastRequest);
        return frame;
    }

    private SimConnection Connect(byte[] bytes)
    {
        _peers.Post(() => _ = _peers.Platform!.Network.ConnectAsync("strict", default).AsTask());
        world.RunFor(_moment);
        var connection = _peers.Connections[^1];
        _peers.Post(() => connection.Start(this));
        Send(connection, bytes);
        return connection;
    }

    private void Send(SimConnection connection, byte[] bytes)
    {
        _peers.Post(() => connection.Send(bytes));
        world.RunFor(_moment);
    }

    /// <summary>Requires that the server closes a connection between two times, and keeps some others.</summary>
    private void RequireEnd(SimConnection connection, TimeSpan least, TimeSpan most, int others, string behaviour)
    {
        var since = world.Now;
        var hasEnded = world.RunUntil(() => !IsOpen(connection), most + _moment);
        var waited = world.Now - since;
        var open = _peers.Connections.Count(IsOpen);
        if (!hasEnded || open != others || waited < least - (_moment * 3))
            world.Fail(Property,
                $"a peer {behaviour}: after {waited}, {open} are open, but {others} must be after {least} to {most}");
    }
}
