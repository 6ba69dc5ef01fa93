using System.Diagnostics.CodeAnalysis;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.Clients;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Turns a group of a cluster at rest into a store that is far larger than the memory of its log, with a client that
/// overwrites its values. With shards, it is the first of them.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The Clerk ends with its simulated host.")]
internal sealed class LargeStore(
    SimWorld world, SimCluster cluster, SeedConfiguration configuration, IWorkload workload)
{
    public const int ValueBytes = 2 * 1024;
    public const int Values = 24;

    /// <summary>No check needs more writes.</summary>
    public const int MostWrites = 20 * Values;

    private const int LogBytes = 6 * ValueBytes;

    /// <summary>A quota that holds all writes, even if it counts their history.</summary>
    private const int QuotaBytes = 4 * MostWrites * ValueBytes;

    private Clerk? _clerk;
    private SimNode? _writer;
    private string[] _keys = [];

    /// <summary>Whether a Clerk may write the values, and they are much larger than everything else.</summary>
    public bool IsPossible => Members.All(member => ServerOn(member) is { } server && TakesValues(server))
        && Members.Any(CanSpare) && !cluster.HasRefusedMember() && !MayClassFillHeap;

    public KnownGroup Group => cluster.Current.Groups[cluster.Current.Stores.First()];

    /// <summary>The machines of the group's members.</summary>
    public IEnumerable<Machine> Members => cluster.Machines.Where(
        machine => Group.Members!.Members.Any(member => ReplicaId.NodeOf(member.Id).Value == machine.Id));

    /// <summary>The leader of the newest term; null if no server leads.</summary>
    public KvServer? Leader => cluster.ServersOf(Group).Where(server => server.Replica.Raft.Role == Role.Leader)
        .MaxBy(server => server.Replica.Raft.Term);

    public TimeSpan ElectionTimeout => cluster.LongestTimeout;

    /// <summary>Leaves a follower a heartbeat and several round trips for each entry.</summary>
    public TimeSpan Pause => configuration.Raft.HeartbeatInterval + (8 * (configuration.Faults.Latency
        + configuration.ClusterFaults.FarLatency + configuration.Faults.FlushLatency));

    /// <summary>The number of writes so far.</summary>
    public int Writes { get; private set; }

    /// <summary>A restart measures the class again, and may then leave no memory for keys.</summary>
    private bool MayClassFillHeap => configuration.Class is { RoomBytes: > 0 };

    public static void Restart(Machine machine)
    {
        machine.Host.Crash(isPowerLoss: false);
        machine.Host.Start();
    }

    /// <summary>The running server of the group on a machine.</summary>
    public KvServer? ServerOn(Machine machine) =>
        KnownCluster.ServersOf(machine).FirstOrDefault(server => server.Group == Group.Id);

    /// <summary>Whether a machine follows a leader that can commit without it.</summary>
    public bool CanSpare(Machine machine) => ServerOn(machine)?.Replica.Raft is { Role: Role.Follower } raft
        && raft.Leader != NodeId.None && Overtaking.IsPossible(raft);

    public void RestartWithSmallLog()
    {
        cluster.Configure(WithSmallLog);
        (workload as ClerkWorkload)?.ChangeLimits(WithRoomForValues);
        foreach (var member in Members)
            Restart(member);
        world.Await("a restart with a small log", () => cluster.IsSettled() && Members.Any(CanSpare));
    }

    /// <summary>Starts the client.</summary>
    public void StartWriter(IEnumerable<Machine> servers)
    {
        var shards = cluster.Current.Shards;
        var names = Enumerable.Range(0, int.MaxValue).Select(number => $"b{number}");
        _keys = [.. names.Where(key => shards == 0 || ShardMap.ShardOf(key, shards) == Group.Id.Value).Take(Values)];
        var options = new ClerkOptions
        {
            // The clients of the seed may have turned authentication on.
            IsInMember = true,
            ClusterId = SimCluster.ClusterId,
            Endpoints = [.. servers.Select(server => server.Address)],
            OperationTimeout = Timeout.InfiniteTimeSpan,
        };
        _writer = world.AddNode("writer", platform => _clerk = new Clerk(platform, options));
        _writer.Start();
    }

    /// <summary>Overwrites the next values, and waits for each result.</summary>
    public void Write(int count = 1)
    {
        for (var end = Writes + count; Writes < end; Writes++)
        {
            Task? put = null;
            _writer!.Post(() => put = _clerk!.PutAsync(_keys[Writes % Values], new byte[ValueBytes]).AsTask());
            world.Await("a write beside a follower that is behind", () => put is { IsCompleted: true });
            // A short session may expire during an election.
            if (put!.Exception?.InnerException is not ClerkOutcomeUnknownException)
                put.GetAwaiter().GetResult();
        }
    }

    /// <summary>Requires that the leaders delete their spills, now that all followers are current.</summary>
    public void RequireNoSpill() => new Settling(world, cluster, configuration).Require(
        Leftovers.Property, ElectionTimeout * 50, "the catch-up", () => Members
            .Where(member => ServerOn(member)?.Replica.Spill.Bytes > 0)
            .Select(member => $"{member.Address} has spilled entries").FirstOrDefault());

    private static bool TakesValues(KvServer server) =>
        server.StateMachine.StateBytes < Values * ValueBytes && server.StateMachine.Alarms.Raised.Count == 0
        && server.Memory.FreeBytes > QuotaBytes;

    private static KvServerOptions WithSmallLog(KvServerOptions options) => options with
    {
        Replica = options.Replica with
        {
            Raft = options.Replica.Raft with { SnapshotBytesPerSecond = 0, PreVote = true },
            MaxLogBytes = LogBytes,
            TrailingBytes = LogBytes / 8,
        },
        Storage = options.Storage with { SegmentBytes = 4 * LogBytes, SnapshotChunkBytes = LogBytes },
        KeyValue = options.KeyValue with { Limits = WithRoomForValues(options.KeyValue.Limits) },
    };

    /// <summary>Gives every store a quota, as on a real node.</summary>
    private static KvLimits WithRoomForValues(KvLimits limits) => limits with
    {
        MaxKeyBytes = Math.Max(limits.MaxKeyBytes, 8),
        MaxValueBytes = Math.Max(limits.MaxValueBytes, ValueBytes),
        MaxStoreBytes = limits.MaxStoreBytes + QuotaBytes,
    };
}
