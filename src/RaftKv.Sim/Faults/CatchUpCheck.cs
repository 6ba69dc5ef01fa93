using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Fills a store at rest far beyond the memory of its log, while a follower is cut off. The follower must then catch up
/// while a client writes, although each restore takes time by its size, and although its connections break.
/// </summary>
internal sealed class CatchUpCheck(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
{
    public const string Property = "a large store catches up under writes";

    private const int ValueBytes = 2 * 1024;
    private const int Values = 24;
    private const int LogBytes = 6 * ValueBytes;

    /// <summary>The bytes that the follower restores in the time of one write.</summary>
    private const int RestoredBytesPerWrite = 3 * ValueBytes;

    /// <summary>The first snapshot may be one that the leader began to send while the follower was cut off.</summary>
    private const int MostRestores = 2;

    private const int MostWrites = 20 * Values;

    private readonly List<(long AtWrite, TaskCompletionSource End)> _delays = [];
    private int _writes;
    private bool _hasCaughtUp;

    /// <summary>Whether the values are allowed, and much larger than everything else.</summary>
    public bool IsPossible => configuration is
    {
        Kind: not SeedKind.Hours, Operator: null, Etcd: null, Shards: 0, ClusterFaults.ConnectsSlowly: false,
        HostsClass: not true, SideGroups: 0, Operations: null or { HasTally: false, HasUsers: false },
        Sizes.SpilledStates: > 0,
        Storage: { UnlikeServers: 0, Limits: { MaxStoreBytes: 0, MaxValueBytes: >= ValueBytes } },
    }
        && Members.All(member => member.Server?.StateMachine.StateBytes < Values * ValueBytes)
        && Members.Any(Overtaking.CanSpare) && !cluster.HasRefusedMember();

    private IEnumerable<Machine> Members =>
        cluster.Machines.Where(machine => cluster.Current.Groups[0].Members!.Find(machine.Member.Id) is not null);

    /// <summary>Leaves the follower a heartbeat and several round trips for each entry.</summary>
    private TimeSpan Pause => configuration.Raft.HeartbeatInterval + (8 * (configuration.Faults.Latency
        + configuration.ClusterFaults.FarLatency + configuration.Faults.FlushLatency));

    public void Run()
    {
        RestartWithSmallLog();
        var follower = Swarm.Pick(world.Choose, "follower", [.. Members.Where(Overtaking.CanSpare)]);
        var write = StartWriter(Members.Where(member => member != follower));
        cluster.SetLinks(follower.Host, isUp: false);
        while (_writes < Values)
            write();
        cluster.Reconnect(follower.Host);
        BreakConnections(follower);
        RequireCatchUp(follower, write);
        new Settling(world, cluster, configuration).Require(
            Leftovers.Property, configuration.ElectionTimeout * 50, "the catch-up", () => Members
                .Where(member => member.Server?.Replica.Spill.Bytes > 0)
                .Select(member => $"{member.Address} has spilled entries").FirstOrDefault());
    }

    private static void BreakConnections(Machine machine)
    {
        foreach (var connection in machine.Host.Connections.ToArray())
            connection.Break();
    }

    private static KvServerOptions WithSmallLog(KvServerOptions options) => options with
    {
        Replica = options.Replica with
        {
            Raft = options.Replica.Raft with { SnapshotBytesPerSecond = 0, PreVote = true },
            MaxLogBytes = LogBytes,
            TrailingBytes = LogBytes / 8,
        },
        Storage = options.Storage with { SegmentBytes = 4 * LogBytes, SnapshotChunkBytes = LogBytes },
    };

    private void RestartWithSmallLog()
    {
        cluster.Configure(WithSmallLog);
        foreach (var member in Members)
        {
            member.Host.Crash(isPowerLoss: false);
            member.Host.Start();
        }

        world.Await("a restart with a small log", () => cluster.IsSettled() && Members.Any(Overtaking.CanSpare));
    }

    /// <returns>An action that overwrites the next value, and waits for the result.</returns>
    private Action StartWriter(IEnumerable<Machine> servers)
    {
        var options = new ClerkOptions
        {
            ClusterId = SimCluster.ClusterId,
            Endpoints = [.. servers.Select(server => server.Address)],
            OperationTimeout = Timeout.InfiniteTimeSpan,
        };
        Clerk? clerk = null;
        var host = world.AddNode("writer", platform => clerk = new Clerk(platform, options));
        host.Start();
        return () =>
        {
            Task? put = null;
            host.Post(() => put = clerk!.PutAsync($"ballast{_writes % Values}", new byte[ValueBytes]).AsTask());
            world.Await("a write beside a follower that is behind", () => put is { IsCompleted: true });
            // A short session may expire during an election.
            if (put!.Exception?.InnerException is not ClerkOutcomeUnknownException)
                put.GetAwaiter().GetResult();
            _writes++;
        };
    }

    private void RequireCatchUp(Machine follower, Action write)
    {
        var replica = follower.Server!.Replica;
        var restores = new List<Term>();
        replica.SnapshotInstalled += () => restores.Add(replica.Raft.Term);
        // A restore waits twice.
        replica.HoldRestores(() => _hasCaughtUp ? Task.CompletedTask : DelayFor(replica.Snapshots.NewestBytes / 2));
        var breaksAt = _writes + world.Choose.Choose("connections break", Values);
        for (var goal = cluster.Checks.LastCommitted; replica.Applied < goal; world.Sleep(Pause))
        {
            // Each leader has its own spill.
            if (restores.Count(term => term == replica.Raft.Term) > MostRestores || _writes > MostWrites)
                world.Fail(Property, $"{replica.Raft.Id} has restored {restores.Count} snapshots during "
                    + $"{_writes - Values} writes, and is still behind; {cluster.DescribeFollowers()}");
            goal = cluster.Checks.LastCommitted;
            write();
            if (_writes == breaksAt)
                BreakConnections(follower);
            EndDelays(_writes);
        }

        _hasCaughtUp = true;
        EndDelays(long.MaxValue);
    }

    /// <summary>Measures a restore in writes, so that it has the same weight on all links and disks.</summary>
    private Task DelayFor(long bytes)
    {
        var end = new TaskCompletionSource();
        _delays.Add((_writes + 1 + (bytes / RestoredBytesPerWrite), end));
        return end.Task;
    }

    private void EndDelays(long write)
    {
        foreach (var (_, end) in _delays.FindAll(delay => delay.AtWrite <= write))
            end.TrySetResult();
    }
}
