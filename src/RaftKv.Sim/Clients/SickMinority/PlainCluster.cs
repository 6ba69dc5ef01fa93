using Google.Protobuf;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Etcd;
using RaftKv.Etcd.Exit;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Checks.Etcd;
using RaftKv.Sim.Clients.Etcd;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.World;
using RaftKv.Startup;
using RaftKv.Storage;

namespace RaftKv.Sim.Clients;

/// <summary>
/// A new cluster that serves Clerks and the etcd API, with about the timeouts of a real node, and one host for its
/// clients. The settings of the seed do not apply to it, because most of them rightly delay or refuse a call.
/// </summary>
internal sealed class PlainCluster : IEtcdPorts
{
    /// <summary>A client takes its responses at once.</summary>
    private const int Window = 64;

    private const int ShortMemoryBytes = 300;

    private static readonly TimeSpan _pingInterval = TimeSpan.FromSeconds(1);

    private readonly SimWorld _world;
    private readonly Port?[] _ports;
    private int _calls;
    private ulong _salts;

    public PlainCluster(SimWorld world, int members)
    {
        _world = world;
        _ports = new Port?[members];
        Machines = [.. Enumerable.Range(1, members).Select(id => new Machine(world, $"last-n{id}", id, OptionsOf))];
        Hosts = [.. Machines.Select(machine => machine.Host)];
        ClientHost = world.AddNode("last-clients", _ => { });
    }

    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Whether most values and most of the history are in the members' scratch files.</summary>
    public bool IsMemoryShort { get; init; }

    public static LinkConditions Link { get; } = new();

    public IReadOnlyList<Machine> Machines { get; }

    public IReadOnlyList<SimNode> Hosts { get; }

    public SimNode ClientHost { get; }

    public bool GetsBursts => false;

    /// <summary>The leader of the newest term; null if no member leads.</summary>
    public Machine? Leader => Machines.Where(machine => machine.Server?.Replica.Raft.Role == Role.Leader)
        .MaxBy(machine => machine.Server!.Replica.Raft.Term);

    /// <summary>Ends all other processes, founds the cluster, and waits until each member serves.</summary>
    public void Start()
    {
        foreach (var host in _world.Nodes.ToArray())
            host.Crash(isPowerLoss: false);
        _world.Network.ConnectDelay = TimeSpan.Zero;
        SimNode[] hosts = [.. Hosts, ClientHost];
        foreach (var link in hosts.SelectMany(from => hosts.Select(to => _world.Network.Link(from.Index, to.Index))))
            link.Conditions = Link;
        var founding = FirstStart.Founds(new Configuration(Machines.Select(machine => machine.Member)));
        foreach (var (position, machine) in Machines.Index())
        {
            machine.Host.DiskFaults.MeanLatency = TimeSpan.FromMilliseconds(1);
            machine.Serving += (node, platform) => Serve(position, node, platform);
            machine.Install(shards: 0, founding, Machines);
            machine.Host.Start();
        }

        ClientHost.Start();
        _world.Await("the founding of the last cluster", () => Machines.All(HasHistory));
    }

    public void ChooseLeader(Machine wanted)
    {
        while (Leader is var leader && leader != wanted)
        {
            leader?.Post(server => server.Replica.TransferAsync(wanted.Member.Id));
            _world.Sleep(Timeout / 10);
        }
    }

    /// <summary>Stops members as SIGTERM does: first the etcd API has a second to end its calls.</summary>
    public void StopInOrder(IReadOnlyList<Machine> members)
    {
        var ports = members.Select(member => _ports[member.Id - 1]!).ToList();
        foreach (var port in ports)
        {
            port.IsStopping = true;
            port.Loop.Post(_ => port.Services.Stop(), null);
        }

        _world.Sleep(Timeout / 100);
        _world.RunUntil(() => ports.TrueForAll(port => port.Calls.Count == 0), TimeSpan.FromSeconds(1));
        foreach (var member in members)
            member.StopInOrder();
        foreach (var call in ports.SelectMany(port => port.Calls))
        {
            call.Exchange.WasMemberLeaving = true;
            call.Reset();
        }
    }

    /// <summary>Begins work on the clients' host. An exception fails the seed.</summary>
    public void Post(Func<Task> work) => ClientHost.Post(async void () => await work());

    /// <summary>Does work on the clients' host, and runs the world until it has ended.</summary>
    public T Await<T>(string what, Func<Task<T>> work)
    {
        Task<T>? running = null;
        Post(() => running = work());
        _world.Await(what, () => running is { IsCompletedSuccessfully: true });
        return running!.Result;
    }

    /// <summary>Creates a client of the etcd API whose first call goes to some member.</summary>
    public GoClient NewGoClient(int first) =>
        new(ClientHost, Hosts, _pingInterval, (request, member) => Open(request, member, false)) { Turn = first };

    /// <summary>Creates a client of the etcd API that has only one endpoint.</summary>
    public GoClient NewGoClientOf(int member, bool requiresLeader = false) =>
        new(ClientHost, Hosts, _pingInterval, (request, _) => Open(request, member, requiresLeader));

    /// <summary>Creates a Clerk that tries some member first. Call it on the clients' host.</summary>
    public Clerk NewClerk(int first) => new(ClientHost.Platform!, new ClerkOptions
    {
        ClusterId = SimCluster.ClusterId,
        Endpoints = [.. Machines.Skip(first).Concat(Machines.Take(first)).Select(machine => machine.Address)],
        OperationTimeout = System.Threading.Timeout.InfiniteTimeSpan,
    });

    public ServedCall? Accept(ClientCall client, byte[] request)
    {
        if (_ports[client.Exchange.Member] is not { Loop.IsStopped: false } port)
            return null;
        var call = new ServedCall(client, port.Loop, port.Connection, Window)
        {
            Monitor = port.Monitor,
            Reading = static () => { },
            Sending = static () => { },
            Writing = static _ => { },
            Ending = () =>
            {
                client.Exchange.WasMemberLeaving = port.IsStopping;
                port.Calls.Remove(client);
            },
        };
        port.Calls.Add(client);
        call.Receive(request);
        port.Loop.Post(_ => call.Run(port.Services), null);
        return call;
    }

    private static bool HasHistory(Machine machine) => machine.Server is { StateMachine.HasHistory: true };

    /// <summary>A small window and small files let a fault of the disk show within a few writes.</summary>
    private KvServerOptions OptionsOf(Machine machine) => new()
    {
        ClusterId = SimCluster.ClusterId,
        Address = machine.Address,
        Storage = new StorageOptions { SegmentBytes = 4096, SnapshotChunkBytes = 4096 },
        KeyValue = new KvOptions { ValueMemory = MemoryOf(machine), Sizes = new() { HistoryBlockBytes = 256 } },
        Replica = new ReplicaOptions
        {
            Raft = new RaftOptions
            {
                Id = machine.Member.Id,
                ElectionTimeout = Timeout,
                HeartbeatInterval = Timeout / 4,
                MaxInflightAppends = 4,
            },
        },
    };

    /// <summary>As in a real node, values may move to a scratch file. In ample memory, they have no need to.</summary>
    private ValueMemory MemoryOf(Machine machine)
    {
        return new(IsMemoryShort ? ShortMemoryBytes : long.MaxValue, CreateScratchFile, smallestBytes: 1);

        IScratchFile CreateScratchFile()
        {
            if (!IsMemoryShort)
                _world.Fail(AvailabilityCheck.Property, $"{machine.Address} moves values out of ample memory");
            return machine.Disk.CreateScratchFile();
        }
    }

    private ClientCall Open(IMessage request, int member, bool requiresLeader)
    {
        var exchange = new Exchange($"last.{++_calls}", member, MethodPaths.Of(request))
        {
            RequiresLeader = requiresLeader,
        };
        return new ClientCall(_world, ClientHost, this, exchange, request) { Received = static _ => { } };
    }

    private void Serve(int position, StoreNode node, NodePlatform platform)
    {
        var loop = (SimLoop)platform.Loop;
        var monitor = new MemberMonitor(_world, loop);
        var hasher = new QuickHasher(platform, () => ++_salts);
        var services = new EtcdServices(node.Server, node.Options, platform, new EtcdLimits(), hasher, "", monitor);
        _ports[position] = new Port(services, loop, monitor, new ClientConnection());
        Machines[position].Services = services;
    }

    private sealed record Port(EtcdServices Services, SimLoop Loop, MemberMonitor Monitor, ClientConnection Connection)
    {
        /// <summary>The calls that the member has not ended yet.</summary>
        public List<ClientCall> Calls { get; } = [];

        public bool IsStopping { get; set; }
    }
}
