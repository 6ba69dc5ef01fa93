using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using RaftKv.Wire;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Connects to the servers as port scanners and faulty programs do. The servers must go on, and grant them nothing.
/// </summary>
internal sealed class StrangerFaults(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    : RepeatingFaults(world, configuration.ClusterFaults.StrangerEvery, Lanes.Cluster.Strangers)
{
    public const string HostName = "scanner";

    private readonly SimCluster _cluster = cluster;
    private readonly SimNode? _host =
        configuration.ClusterFaults.StrangerEvery > TimeSpan.Zero ? world.AddNode(HostName, _ => { }) : null;

    public override void Start()
    {
        _host?.Start();
        base.Start();
    }

    protected override void Strike()
    {
        var server = Choose.Choose("server", _cluster.Hosts.Count);
        var (message, leaves) = (WrongMessage.Draw(Choose, server + 1), Choose.Choose("leaves", 2) == 0);
        World.Scheduler.Record(
            null, TraceKind.Fault, server, message.Bytes.Length,
            $"a stranger sends {message.Name} to {_cluster.Hosts[server]}");
        _host!.Post(() => Send(server, message, leaves));
    }

    /// <summary>Returns no task, so that an exception fails the seed.</summary>
    private async void Send(int server, WrongMessage message, bool leaves)
    {
        var connected = await _host!.Platform!.Network.ConnectAsync(_cluster.Hosts[server].Name, default);
        if (connected.Connection is not { } connection)
            return;
        connection.Start(new Listener(this, server, message));
        if (message.Bytes.Length > 0)
            connection.Send(message.Bytes);
        if (!leaves)
            return;
        await Task.Delay(TimeSpan.FromMilliseconds(100), _host.Platform.Time);
        connection.Dispose();
    }

    private void Require(bool isRefused, int server, WrongMessage message)
    {
        if (!isRefused)
            World.Fail("a wrong message is refused", $"{_cluster.Hosts[server]} takes {message.Name}");
    }

    private sealed class Listener(StrangerFaults faults, int server, WrongMessage message) : IConnectionHandler
    {
        private readonly FrameReader _reader = new(Frame.DefaultMaxBodyBytes);

        public void Received(ReadOnlySpan<byte> bytes)
        {
            while (_reader.TryRead(ref bytes, out var frame))
                faults.Require(IsAllowed(frame), server, message);
        }

        public void Closed(string reason) => faults.Require(
            faults._cluster.ServerOn(server)?.Replica.Raft.Term.Value is not >= WrongMessage.Term, server, message);

        private bool IsAllowed(in Frame frame) => frame.Kind switch
        {
            FrameKind.HelloReply => message.HasValidHello
                || (Hello.TryReadReply(frame.Body, out _, out var refusal, out _) && refusal is not null),
            FrameKind.Response => message.HasValidHello
                && ReplyCodec.TryRead(frame.Body, out var reply, out _) && reply.Status != KvStatus.Ok,
            _ => message.HasValidHello && frame.Kind == FrameKind.Rejection,
        };
    }
}
