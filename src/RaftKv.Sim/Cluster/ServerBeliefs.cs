using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Etcd.Users;
using RaftKv.KeyValue;
using RaftKv.Scheduling;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.World;
using RaftKv.Storage;

namespace RaftKv.Sim.Cluster;

/// <summary>
/// Compares what one running server believes about its disk and its users with the truth, after each command. It also
/// holds the log and the files to the bounds that follow from the options.
/// </summary>
internal sealed class ServerBeliefs
{
    public const string Truth = "what a server believes is true";

    /// <summary>Reading all metrics is slow, so it happens at two entries only.</summary>
    private const int FirstReport = 16;
    private const int SecondReport = 64;

    private readonly SimWorld _world;
    private readonly SimCluster _cluster;
    private readonly Machine _machine;
    private readonly KvServer _server;
    private readonly ServerReports? _reports;
    private readonly CrashPoints? _crashPoints;
    private readonly LogIndex _committedAtStart;
    private SnapshotId _snapshot;
    private SnapshotId _newest;
    private SnapshotId _lastCut;
    private int _commandsWithoutSnapshot;
    private long _bytesWithoutSnapshot;
    private ulong? _usersDigest;

    private ServerBeliefs(SimWorld world, SimCluster cluster, Machine machine, KvServer server, bool inspects)
    {
        _world = world;
        _cluster = cluster;
        _machine = machine;
        _server = server;
        _reports = inspects ? ServerReports.Follow(machine, server) : null;
        _crashPoints = machine.Directory == Subdirectory.Root ? new CrashPoints(world, machine, server) : null;
        _committedAtStart = cluster.Checks.LastCommitted;
        server.StateMachine.Applied += (index, _, _) => Check(index);
    }

    /// <summary>Checks the first group's servers from now on. A seed that inspects checks all groups.</summary>
    public static void Watch(SimWorld world, SimCluster cluster, bool inspects)
    {
        // The first group waits for the start of its node, so that it is checked after its users have been read.
        cluster.ServerStarted += (host, server, _, _) =>
        {
            if (cluster.ServerOn(host) is not null)
                new ServerBeliefs(world, cluster, cluster.Machines[host], server, inspects).CheckEndOfLog();
        };
        if (inspects)
            cluster.FurtherServerStarted += (on, server) => _ = new ServerBeliefs(world, cluster, on, server, inspects);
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
        CheckLogLength(applying);
        _crashPoints?.Check();
        // A value stays in memory if another group of the node has just failed to move it.
        if (_machine is { IsExiting: false, Node.Options.KeyValue.ValueMemory: { } values })
            CheckValues(values);
        if (_server.StateMachine.History.CanDrop)
            RequireCleanUp(looks: 2);
        if (_server.Group == GroupId.First && _server.Node.Access is ClerkAccess { Rules.Current: { } users })
            CheckUsers(applying, users);
        if (applying.Value is not (FirstReport or SecondReport))
            return;
        _reports?.Check();
        if (_server.Group == GroupId.First && _machine.Node is { } node)
            MemoryCheck.CheckValues(_server, node.Options.KeyValue.ValueMemory);
    }

    /// <summary>The next start tells a torn write from damage only if new batches were written over zeros.</summary>
    private void CheckEndOfLog()
    {
        var files = _machine.Files;
        var name = files.Names.Last(each => SegmentHeader.TryParseName(each, out _));
        if (!files.IsDurable(name))
            return;
        var bytes = files.Read(name);
        var end = DataFiles.LastBatchIn(name, bytes).End;
        if (end > 0 && bytes.AsSpan(end).ContainsAnyExcept((byte)0))
            throw Broken(Truth, $"takes {name} for empty after offset {end}, but it has the rest of a write there");
    }

    private void CheckValues(ValueMemory values)
    {
        var counted = values.Account.BytesOf(MemoryUse.Values);
        if (values.Bytes > values.MaxBytes || values.Bytes != counted)
            throw Broken(Leftovers.Bounds, $"keeps {values.Bytes} of {values.MaxBytes} bytes, and counts {counted}");
    }

    private void CheckNewSnapshot()
    {
        CheckTrailingEntries(_server.Replica.Raft);
        _snapshot = _server.Replica.Raft.Snapshot;
        var files = _machine.Files;
        var stored = _server.Node.Options.StoredAs(_server.Group, _server.Replica.Raft.Id);
        if (!files.IsDurable(SnapshotHeader.FileName(stored, _snapshot))
            && !files.IsDurable(SnapshotHeader.FileName(stored, _snapshot, isChanges: true)))
            throw Broken(Truth, $"relies on snapshot {_snapshot}, which a power loss could remove");

        // Each other machine and a client may read one. Two more are in force and new, and two are being deleted.
        var most = _cluster.Machines.Count + 4;
        var whole = files.WholeSnapshotsOf(stored);
        if (whole > most)
            throw Broken(Leftovers.Bounds, $"has {whole} whole snapshots, but at most {most} can be in use");
    }

    /// <summary>
    /// A leader may exceed TrailingEntries while it sends an older snapshot. The first snapshot after a start may stem
    /// from such a time.
    /// </summary>
    private void CheckTrailingEntries(Raft raft)
    {
        var kept = raft.Snapshot.Index - raft.Log.BaseIndex;
        var mayHaveLed = raft.ElectionsWon > 0 || _snapshot == SnapshotId.None;
        if (!mayHaveLed && kept > _machine.Node?.Options.Replica.TrailingEntries)
            throw Broken(Leftovers.Bounds, $"keeps {kept} entries before snapshot {raft.Snapshot}");
    }

    private void CheckLogLength(LogIndex applying)
    {
        // A snapshot may begin and end between two commands, and never be in force if the leader sends the same one.
        var snapshots = _server.Replica.Snapshots;
        // A snapshot that fails on a full disk resets the last cut, so look at the newest file, too.
        var hasBegunOne = snapshots.IsSaving || snapshots.LastCut != _lastCut || snapshots.Newest != _newest;
        _lastCut = snapshots.LastCut;
        _newest = snapshots.Newest;
        // Code beyond version 1 keeps the log of a class without a version, up to the limit of its bytes.
        var keepsLog = _server.StateMachine.State.Class
            is { HasVersion: false, Commands: > 0, Object.Class.Newest.Number: > 1 };
        _commandsWithoutSnapshot = hasBegunOne || keepsLog ? 0 : _commandsWithoutSnapshot + 1;
        // With a percentage, the log may grow with the state. The snapshot begins after the command that is due.
        if (_machine.Node?.Options.Replica is { SnapshotLogPercent: 0, SnapshotEveryEntries: var every }
            && _commandsWithoutSnapshot > every + 1)
            throw Broken(Leftovers.Bounds, $"has applied more than {every} commands without beginning a snapshot");

        _bytesWithoutSnapshot = hasBegunOne ? 0 : _bytesWithoutSnapshot;
        if (_bytesWithoutSnapshot > snapshots.MaxLogBytes / 2)
            throw Broken(Leftovers.Bounds, $"has applied {_bytesWithoutSnapshot} bytes without beginning a snapshot");
        if (!snapshots.IsSaving)
            _bytesWithoutSnapshot += _server.Replica.Raft.Log[applying].Data.Length;
    }

    /// <summary>
    /// Turns take no virtual time, so compacted history is gone a moment later. One look could meet the next
    /// compaction.
    /// </summary>
    private void RequireCleanUp(int looks) => _world.After(TimeSpan.FromTicks(1), () =>
    {
        var canWork = _machine.Server?.Node == _server.Node && !_machine.Host.IsPaused
            && !_machine.LateShares.Contains(_server.Turns.Applying)
            && _server.Replica is { IsStopped: false, State.IsConsistent: true };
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
        if (_machine.Node?.Options.KeyValue is not { ValueMemory: null } || stored?.StateDigest == _usersDigest)
            return;
        _usersDigest = stored?.StateDigest;
        if (StoredUsers.Parse(stored is null ? [] : stored.Value.Span) is { } actual && !actual.Equals(users))
            throw Broken(Truth, $"applies the users of revision {users.Revision}, but its store has {actual.Revision}");
    }

    private InvariantViolationException Broken(string property, string problem) =>
        new(property, $"{_machine.Address}{(_server.Group == GroupId.First ? "" : $" in {_server.Group}")} {problem}");
}
