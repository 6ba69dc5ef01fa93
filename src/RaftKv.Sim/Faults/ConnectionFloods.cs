using Google.Protobuf;
using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Rpc;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using RaftKv.Wire;
using Protocol = RaftKv.Wire.Protocol;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Opens more connections to a server than its limits allow, as a program does that leaks its clients. They stay open
/// after the faults, so the checks of progress fail if they lock out a client or a member.
/// </summary>
internal sealed class ConnectionFloods(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    : RepeatingFaults(world, configuration.FloodEvery, Lanes.Cluster.Floods)
{
    public const string HostName = "flood";
    public const string Property = "a port keeps to its limits";

    /// <summary>A flood has this many connections more than its limit allows.</summary>
    private const int Excess = 4;

    /// <summary>No seed gives this id to a member.</summary>
    private const int UnusedId = 99;

    private readonly SimNode? _host =
        configuration.FloodEvery > TimeSpan.Zero ? world.AddNode(HostName, _ => { }) : null;

    public override void Start()
    {
        _host?.Start();
        base.Start();
    }

    protected override void Strike()
    {
        var anyMachine = cluster.Machines[Choose.Choose("server", cluster.Machines.Count)];
        var victim = Swarm.Often(Choose, "leader") ? cluster.Leaders.FirstOrDefault(anyMachine) : anyMachine;
        var flood = Draw(victim.Options.Rpc);
        World.Scheduler.Record(
            null, TraceKind.Fault, victim.Host.Index, flood.Connections,
            $"{flood.Connections} {flood.Name} connect to {victim.Host}");
        _host!.Post(() =>
        {
            for (var opened = 0; opened < flood.Connections; opened++)
                Open(victim, flood.FirstBytes);
        });
        EvenLater(configuration.ElectionTimeout, () => RequireLimits(victim));
    }

    private Flood Draw(RpcOptions limits)
    {
        var hello = RawFrames.Greeting(_ => { });
        var clients = limits.MaxConnections + Excess;
        var longRequests = (int)(limits.MaxBufferedBytes / limits.MaxBodyBytes) + 1;
        return Choose.Choose("flood", 8) switch
        {
            0 => new("silent strangers", clients + Configuration.MaxMembers, []),
            1 => new("servers that are no members", Configuration.MaxMembers + Excess, GreetingOfOutsider()),
            2 => new("clients with an unfinished request", longRequests, [.. hello, .. UnfinishedRequest(limits)]),
            3 => new("clients that add an absent member", clients, [.. hello, .. AdditionOfAbsentMember()]),
            4 or 5 => new("idle clients", clients, hello),
            _ => new("clients that read once", clients * 2, [.. hello, .. Read()]),
        };
    }

    private static byte[] GreetingOfOutsider() => RawFrames.Greeting(hello => hello.NodeId = UnusedId);

    private static ReadOnlySpan<byte> UnfinishedRequest(RpcOptions limits) =>
        RawFrames.Framed(FrameKind.Request, ServiceId.KeyValue, new byte[limits.MaxBodyBytes]).AsSpan(..^1);

    private static byte[] Read() => RawFrames.Command(new()
    {
        Request = new() { Operation = Protocol.Request.Types.Operation.Get, Key = ByteString.CopyFromUtf8("k0") },
        Consistency = Protocol.Command.Types.Consistency.ReadIndex,
    });

    private static byte[] AdditionOfAbsentMember()
    {
        var change = new Protocol.MemberChange
        {
            Kind = Protocol.MemberChange.Types.Kind.AddLearner,
            Id = UnusedId,
            Address = HostName,
        };
        var request = new Protocol.Administration { Membership = new() { Changes = { change } } };
        return RawFrames.Framed(FrameKind.Request, ServiceId.Administration, request);
    }

    /// <summary>Returns no task, so that an exception fails the seed.</summary>
    private async void Open(Machine victim, byte[] firstBytes)
    {
        var connected = await _host!.Platform!.Network.ConnectAsync(victim.Address, default);
        if (connected.Connection is not { } connection)
            return;
        connection.Start(new Sink());
        if (firstBytes.Length > 0)
            connection.Send(firstBytes);
    }

    private void RequireLimits(Machine machine)
    {
        if (machine.Server?.Node is not { } node)
            return;
        var limits = node.Options.Rpc;
        var all = node.Rpc.Accepted.Count;
        var (clients, _, bytes) = node.Rpc.Accepted.Counts;
        if (clients > limits.MaxConnections || all > limits.MaxConnections + Configuration.MaxMembers)
            Fail($"has {all} connections, {clients} of them of clients, but MaxConnections is {limits.MaxConnections}");
        if (bytes > limits.MaxBufferedBytes)
            Fail($"buffers {bytes} bytes, but MaxBufferedBytes is {limits.MaxBufferedBytes}");

        void Fail(string problem) => World.Fail(Property, $"{machine.Address} {problem}");
    }

    private sealed record Flood(string Name, int Connections, byte[] FirstBytes);

    private sealed class Sink : IConnectionHandler
    {
        public void Received(ReadOnlySpan<byte> bytes)
        {
        }

        public void Closed(string reason)
        {
        }
    }
}
