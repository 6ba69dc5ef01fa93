using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Etcd.Users;
using RaftKv.Server;
using RaftKv.Sim.World;
using RaftKv.Storage;

namespace RaftKv.Sim;

/// <summary>
/// Compares what one running server believes about its disk and its users with the truth, after each command. It also
/// holds the log and the files to the bounds that follow from the options.
/// </summary>
internal sealed class ServerBeliefs
{
    private const string Truth = "what a server believes is true";

    private readonly SimWorld _world;
    private readonly SimCluster _cluster;
    private readonly Machine _machine;
    private readonly KvServer _server;
    private readonly KvServerOptions _options;
    private readonly LogIndex _committedAtStart;
    private SnapshotId _snapshot;
    private SnapshotId _lastCut;
    private int _commandsWithoutSnapshot;
    private ulong? _usersDigest;

    private ServerBeliefs(SimWorld world, SimCluster cluster, Machine machine, KvServer server, KvServerOptions options)
    {
        _world = world;
        _cluster = cluster;
        _machine = machine;
        _server = server;
        _options = options;
        _committedAtStart = cluster.Checks.LastCommitted;
    }

    /// <summary>Checks the first group's servers from now on, and each deletion of a shard.</summary>
    public static void Watch(SimWorld world, SimCluster cluster)
    {
        cluster.ServerStarted += (host, server, options, _) =>
        {
            if (cluster.ServerOn(host) is null)
                return;
            var beliefs = new ServerBeliefs(world, cluster, cluster.Machines[host], server, options);
            server.StateMachine.Applied += (index, _, _) => beliefs.Check(index);
        };
        Moments.Listener += moment =>
        {
            if (moment == Moment.ShardLeaves)
                cluster.Current.Nodes.ForEach(machine => RequireRemoval(cluster.Current, machine));
        };
    }

    /// <summary>A replica that still runs, but that its node no longer lists, is about to be deleted.</summary>
    private static void RequireRemoval(KnownCluster cluster, Machine machine)
    {
        if (machine.Shards is not { } host)
            return;
        foreach (var group in cluster.Groups.Skip(1))
        {
            foreach (var server in group.ReplicasOf(machine.Id).Select(replica => replica.Server!))
            {
                if (server.Node != host.Node || server.Replica.IsStopped || host.Shards.Contains(server))
                    continue;
                var id = server.Replica.Raft.Id;
                if (group.Members is not { } members || members.Find(id) is not null || members.HighestId < id)
                    throw new InvariantViolationException(
                        Truth, $"{id} deletes its copy of {group.Id}, but the committed members are {group.Members}");
            }
        }
    }

    private void Check(LogIndex applying)
    {
        if (_server.Replica.Raft.Snapshot != _snapshot)
            CheckNewSnapshot();
        CheckLogLength();
        if (_server.StateMachine.History.CanDrop)
            RequireCleanUp(looks: 2);
        if (_server.Node.Access is ClerkAccess { Rules.Current: { } users })
            CheckUsers(applying, users);
    }

    private void CheckNewSnapshot()
    {
        _snapshot = _server.Replica.Raft.Snapshot;
        var files = _machine.Files;
        if (!files.IsDurable(SnapshotHeader.FileName(_server.Group, _snapshot))
            && !files.IsDurable(SnapshotHeader.FileName(_server.Group, _snapshot, isChanges: true)))
            throw Broken(Truth, $"relies on snapshot {_snapshot}, which a power loss could remove");

        // Each other machine and a client may read one. Two more are in force and new, and two are being deleted.
        var most = _cluster.Machines.Count + 4;
        var whole = files.WholeSnapshotsOf(_server.Group);
        if (whole > most)
            throw Broken(Leftovers.Bounds, $"has {whole} whole snapshots, but at most {most} can be in use");
    }

    private void CheckLogLength()
    {
        // A snapshot may begin and end between two commands, and never be in force if the leader sends the same one.
        var snapshots = _server.Replica.Snapshots;
        var hasBegunOne = snapshots.IsSaving || snapshots.LastCut != _lastCut;
        _lastCut = snapshots.LastCut;
        _commandsWithoutSnapshot = hasBegunOne ? 0 : _commandsWithoutSnapshot + 1;
        // With a percentage, the log may grow with the state. The snapshot begins after the command that is due.
        var every = _options.Replica.SnapshotEveryEntries;
        if (_options.Replica.SnapshotLogPercent == 0 && _commandsWithoutSnapshot > every + 1)
            throw Broken(Leftovers.Bounds, $"has applied more than {every} commands without beginning a snapshot");
    }

    /// <summary>
    /// Turns take no virtual time, so compacted history is gone a moment later. One look could meet the next
    /// compaction.
    /// </summary>
    private void RequireCleanUp(int looks) => _world.After(TimeSpan.FromTicks(1), () =>
    {
        var canWork = _machine.Server == _server && !_machine.Host.IsPaused
            && _server.Replica is { IsStopped: false, Snapshots.IsStateWhole: true };
        if (!canWork || !_server.StateMachine.History.CanDrop)
            return;
        if (looks > 1)
            RequireCleanUp(looks - 1);
        else
            _world.Fail(Leftovers.Bounds, $"{_machine.Address} keeps compacted history that nobody needs");
    });

    private void CheckUsers(LogIndex applying, RaftKv.Etcd.Protocol.UserStore users)
    {
        if (applying <= _committedAtStart)
            throw Broken(Truth, $"trusts its users before entry {applying}, which was committed when it started");
        // Reading a value from the disk would change the run.
        var stored = _server.StateMachine.State.Store.Find(UserRules.Key);
        if (_options.KeyValue.ValueMemory is not null || stored?.StateDigest == _usersDigest)
            return;
        _usersDigest = stored?.StateDigest;
        if (StoredUsers.Parse(stored is null ? [] : stored.Value.Span) is { } actual && !actual.Equals(users))
            throw Broken(Truth, $"applies the users of revision {users.Revision}, but its store has {actual.Revision}");
    }

    private InvariantViolationException Broken(string property, string problem) =>
        new(property, $"{_machine.Address} {problem}");
}
