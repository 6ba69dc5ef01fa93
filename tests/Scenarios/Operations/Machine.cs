using RaftKv.Consensus;
using RaftKv.Etcd;
using RaftKv.Maintenance;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Sharding;
using RaftKv.Sim.World;
using RaftKv.Storage;

namespace RaftKv.Scenarios.Operations;

/// <summary>A simulated host on which an operator runs a node or a command, one at a time.</summary>
internal sealed class Machine
{
    private readonly OperatorLab _lab;
    private readonly SimNode _host;
    private Action<NodePlatform> _program = _ => { };

    public Machine(OperatorLab lab, string address, int id)
    {
        (_lab, Address, Id) = (lab, address, id);
        _host = lab.World.AddNode(address, platform => _program(
            platform with { Disk = new Subdirectory(platform.Disk, Directory + "-", () => WaitForDisk(platform)) }));
    }

    public string Address { get; }

    public int Id { get; set; }

    /// <summary>The name of the data directory. A new name is an empty directory.</summary>
    public string Directory { get; set; } = "data";

    /// <summary>Whether the node needs seconds to read its data, while it listens already.</summary>
    public bool StartsSlowly { get; set; }

    /// <summary>The server of the first group; <see langword="null"/> until the node has started.</summary>
    public KvServer? Server { get; private set; }

    public ShardHost? Shards { get; private set; }

    public Member Member => new(new NodeId(Id), Address, MemberRole.Voter);

    public KvServerOptions Options => new()
    {
        ClusterId = OperatorLab.Cluster,
        Address = Address,
        Storage = new StorageOptions { SegmentBytes = 64 * 1024, SnapshotChunkBytes = 512 },
        Replica = new ReplicaOptions
        {
            Raft = new RaftOptions { Id = new NodeId(Id) },
            SnapshotEveryEntries = 20,
            SnapshotLogPercent = 0,
            TrailingEntries = 5,
            FirstStart = FirstStart.Refused,
        },
    };

    /// <summary>Stops what runs, and runs a command to its end.</summary>
    public void Run(Func<NodePlatform, Task> command)
    {
        Task? running = null;
        Start(platform => running = command(platform));
        _lab.Await($"the command on {Address}", () => running is { IsCompleted: true });
        Stop();
        running!.GetAwaiter().GetResult();
    }

    /// <summary>Starts the node as <c>serve</c> does, and waits until it has read its data.</summary>
    public void Serve(int shards = 0, bool joins = false, params string[] others)
    {
        Task? starting = null;
        Start(platform => starting = ServeAsync(platform, shards, joins, others));
        _lab.Await($"the start of {Address}", () => starting is { IsCompleted: true });
        starting!.GetAwaiter().GetResult();
    }

    /// <summary>Runs an action on the loop of the running node.</summary>
    public void Post(Func<KvServer, Task> action)
    {
        Task? running = null;
        _host.Post(() => running = action(Server!));
        _lab.Await($"the action on {Address}", () => running is { IsCompleted: true });
        running!.GetAwaiter().GetResult();
    }

    /// <summary>Ends the process by a power loss.</summary>
    public void Stop()
    {
        _host.Crash(isPowerLoss: true);
        (Server, Shards) = (null, null);
    }

    private void Start(Action<NodePlatform> program)
    {
        Stop();
        _program = program;
        _host.Start();
    }

    private Task WaitForDisk(NodePlatform platform) => StartsSlowly && Server is null
        ? Task.Delay(TimeSpan.FromSeconds(1), platform.Time)
        : Task.CompletedTask;

    private async Task ServeAsync(NodePlatform platform, int wanted, bool joins, string[] others)
    {
        var replica = Options.Replica with { FirstStart = joins ? FirstStart.Joins : FirstStart.Refused };
        var options = Options with { Replica = replica };
        var shards = await StoreLayout.OpenAsync(options, wanted, platform.Disk);
        var server = await KvServer.StartAsync(options with { NodesReturn = shards > 0 }, platform);
        server.Replica.Failed += _lab.Faults.Add;
        if (shards == 0)
        {
            EtcdUsers.Apply(server, platform);
        }
        else
        {
            Shards = await ShardHost.StartAsync(server, new() { Shards = shards, Replica = replica, Others = others });
            Shards.Failed += _lab.Faults.Add;
        }

        Server = server;
    }
}
