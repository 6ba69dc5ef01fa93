using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Server;
using RaftKv.Sim.World;
using RaftKv.Storage;

namespace RaftKv.Sim.Cluster;

/// <summary>Compares what a server believes about its disk and its users with the truth, after each command.</summary>
internal sealed class ServerBeliefs
{
    public const string Truth = "what a server believes is true";

    private readonly SimCluster _cluster;
    private readonly Machine _machine;
    private readonly KvServer _server;
    private readonly CrashPoints? _crashPoints;
    private readonly LogIndex _committedAtStart;
    private SnapshotId _snapshot;
    private ulong? _usersDigest;
    private string? _beforeRestore;

    private ServerBeliefs(SimWorld world, SimCluster cluster, Machine machine, KvServer server)
    {
        _cluster = cluster;
        _machine = machine;
        _server = server;
        _crashPoints = machine.Directory == Subdirectory.Root ? new CrashPoints(world, machine, server) : null;
        _committedAtStart = cluster.Checks.LastCommitted;
        server.StateMachine.Applied += (index, _, _) => Check(index);
        server.Replica.State.Entered += CheckDroppedState;
        if (_crashPoints is not null && cluster.Groups.FirstOrDefault(one => one.Has(server)) is { } group)
            group.WatchOf(server).TurnChecked += new RestartCheck(world, machine, server, group.Checks).TurnEnded;
    }

    /// <summary>Checks the first group's servers from now on. A seed that inspects checks all groups.</summary>
    public static void Watch(SimWorld world, SimCluster cluster, bool inspects)
    {
        // The first group waits for the start of its node, so that it is checked after its users have been read.
        cluster.ServerStarted += (host, server, _, _) =>
        {
            if (cluster.ServerOn(host) is not null)
                new ServerBeliefs(world, cluster, cluster.Machines[host], server).CheckEndOfLog();
        };
        if (inspects)
            cluster.FurtherServerStarted += (on, server) => _ = new ServerBeliefs(world, cluster, on, server);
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
                // A leader may commit the removal long before anybody applies it.
                var committed = cluster.Nodes.SelectMany(node => group.ReplicasOf(node.Id))
                    .Select(replica => replica.Server!.Replica.Raft)
                    .Select(raft => raft.ConfigurationAt(raft.CommitIndex)).Append(group.Members);
                if (!committed.Any(members => members?.Find(id) is null && members?.HighestId >= id))
                    throw new InvariantViolationException(
                        Truth, $"{id} deletes its copy of {group.Id}, but the committed members are {group.Members}");
            }
        }
    }

    private void Check(LogIndex applying)
    {
        if (_server.Replica.Raft.Snapshot != _snapshot)
            CheckNewSnapshot();
        _crashPoints?.Check();
        if (_server.Group == GroupId.First && _server.Users is { Rules.Current: { } users })
            CheckUsers(applying, users);
    }

    /// <summary>The next start tells a torn write from damage only if new batches were written over zeros.</summary>
    private void CheckEndOfLog()
    {
        var files = _machine.Files;
        var name = files.Names.Last(each => SegmentHeader.TryParseName(each, out _));
        // A write that fails during the start may leave a part, but then nothing more is written.
        if (!files.IsDurable(name) || _machine.IsExiting)
            return;
        var bytes = files.Read(name);
        var end = DataFiles.LastBatchIn(name, bytes).End;
        if (end > 0 && bytes.AsSpan(end).ContainsAnyExcept((byte)0))
            throw Broken(Truth, $"takes {name} for empty after offset {end}, but it has the rest of a write there");
    }

    private void CheckNewSnapshot()
    {
        _snapshot = _server.Replica.Raft.Snapshot;
        var files = _machine.Files;
        var stored = _server.Node.Options.StoredAs(_server.Group, _server.Replica.Raft.Id);
        if (!files.IsDurable(SnapshotHeader.FileName(stored, _snapshot))
            && !files.IsDurable(SnapshotHeader.FileName(stored, _snapshot, isChanges: true)))
            throw Broken(Truth, $"relies on snapshot {_snapshot}, which a power loss could remove");

        // Each other machine and a client may read one. Two more are in force and new, and two are being deleted.
        var most = _cluster.Machines.Count + 4;
        var whole = files.WholeSnapshotsOf(stored).Count;
        if (whole > most)
            throw Broken(Leftovers.Bounds, $"has {whole} whole snapshots, but at most {most} can be in use");
    }

    /// <summary>While a server builds a state from the leader's snapshot, its old users stay in force.</summary>
    private void CheckDroppedState(StateStage stage)
    {
        if (stage == StateStage.Restoring)
            _beforeRestore = InForce();
        else if (stage == StateStage.Dropped && InForce() != _beforeRestore)
            throw Broken(Truth, $"installs a snapshot, and has replaced {_beforeRestore} by {InForce()}");
    }

    private string InForce()
    {
        var store = _server.StateMachine;
        return $"users {store.State.Store.Find(UserRules.Key)?.StateDigest:x}, {store.Alarms.Raised.Count} alarms, "
            + $"format {store.State.Format.Protocol}, revision {store.Revision} and {store.StateBytes} bytes";
    }

    private void CheckUsers(LogIndex applying, RaftKv.Etcd.Protocol.UserStore users)
    {
        if (applying <= _committedAtStart)
            throw Broken(Truth, $"trusts its users before entry {applying}, which was committed when it started");
        // Reading a value from the disk would change the run.
        var stored = _server.StateMachine.State.Store.Find(UserRules.Key);
        if (_machine.Node?.Options.KeyValue is not { ValueMemory: null } || stored?.StateDigest == _usersDigest)
            return;
        _usersDigest = stored?.StateDigest;
        if (StoredUsers.Parse(stored is null ? [] : stored.Value.Span) is { } actual && !actual.Equals(users))
            throw Broken(Truth, $"applies the users of revision {users.Revision}, but its store has {actual.Revision}");
    }

    private InvariantViolationException Broken(string property, string problem) =>
        new(property, $"{_machine.Address}{(_server.Group == GroupId.First ? "" : $" in {_server.Group}")} {problem}");
}
