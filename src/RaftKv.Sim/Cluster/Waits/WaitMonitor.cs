using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Cluster;

/// <summary>
/// Follows the waits of all servers, and records which interruptions arrive while they are open. A pair counts when the
/// interruption has reached the server, whether a fault has aimed at it or not.
/// </summary>
internal sealed class WaitMonitor(SimWorld world, SimCluster cluster)
{
    // The servers of each machine, by the index of its host.
    private readonly Dictionary<int, List<Followed>> _servers = [];
    private readonly HashSet<(WaitKind, InterruptionKind)> _pairs = [];
    private bool _isStarted;

    /// <summary>Occurs after the callback in which a server has begun to wait.</summary>
    public event Action<Machine, KvServer, WaitKind>? WaitBegan;

    /// <summary>Occurs when an interruption has reached a server.</summary>
    public event Action<KvServer, InterruptionKind>? Interrupted;

    /// <summary>The pairs that have met in this run.</summary>
    public IReadOnlyCollection<(WaitKind Wait, InterruptionKind Interruption)> Pairs => _pairs;

    /// <summary>Follows the servers that start from now on. Further calls do nothing.</summary>
    public void Start()
    {
        if (_isStarted)
            return;
        _isStarted = true;
        cluster.ServerStarted += (host, server, _, _) => Follow(cluster.Machines[host], server);
        cluster.FurtherServerStarted += Follow;
        world.Scheduler.CallbackEnded += Look;
    }

    /// <summary>Records an interruption of all servers of a host.</summary>
    public void Record(SimNode host, InterruptionKind interruption)
    {
        foreach (var followed in _servers.GetValueOrDefault(host.Index, []))
            Record(followed, interruption);
    }

    private void Follow(Machine machine, KvServer server)
    {
        var host = machine.Host;
        if (_servers.TryAdd(host.Index, []))
        {
            host.Crashing += isPowerLoss => OnCrash(host, isPowerLoss);
            host.DiskFaults.Reported += () => OnDiskError(host);
        }

        var followed = new Followed(machine, server) { Facts = Facts.Of(server) };
        _servers[host.Index].Add(followed);
        server.StateMachine.Upgraded += _ => Record(followed, InterruptionKind.Upgrade);
    }

    private void OnCrash(SimNode host, bool isPowerLoss)
    {
        if (isPowerLoss)
            Record(host, InterruptionKind.PowerLoss);
        _servers[host.Index].Clear();
    }

    private void OnDiskError(SimNode host)
    {
        if (host.DiskFaults.ReportedError?.InnerException is InjectedFaultException { IsDiskFull: true })
            Record(host, InterruptionKind.FullDisk);
    }

    private void Look(SimLoop loop)
    {
        if (!_servers.TryGetValue(loop.Index, out var servers))
            return;
        servers.RemoveAll(static followed => followed.Server.Replica.IsStopped);
        foreach (var followed in servers)
        {
            RecordChanges(followed);
            var open = OpenWaits.Of(followed.Machine, followed.Server);
            var begun = open.Except(followed.Waits);
            followed.Waits = open;
            if (begun.IsEmpty || WaitBegan is null)
                continue;
            foreach (var wait in begun.Kinds())
                WaitBegan(followed.Machine, followed.Server, wait);
        }
    }

    private void RecordChanges(Followed followed)
    {
        var before = followed.Facts;
        var now = followed.Facts = Facts.Of(followed.Server);
        if (before.Leader != NodeId.None && (now.Leader != before.Leader || now.Term != before.Term))
            Record(followed, InterruptionKind.Deposal);
        if (now.ConfigurationIndex != before.ConfigurationIndex)
            Record(followed, InterruptionKind.Members);
        if (now.IsRestoring && !before.IsRestoring)
            Record(followed, InterruptionKind.Snapshot);
        if (now.FullDisks > before.FullDisks)
            Record(followed, InterruptionKind.FullDisk);
        if (now.IsHeapFull && !before.IsHeapFull)
            Record(followed, InterruptionKind.FullMemory);
        // A snapshot changes everything below, and counts only as itself.
        if (now.State != before.State)
            return;
        if (before.OldestRevision > 0 && now.OldestRevision > before.OldestRevision)
            Record(followed, InterruptionKind.Compaction);
        if (before.UsersVersion > 0 && now.UsersVersion > before.UsersVersion)
            Record(followed, InterruptionKind.Permissions);
        if (before.HasClassData && now.ClassVersion > before.ClassVersion)
            Record(followed, InterruptionKind.Upgrade);
    }

    private void Record(Followed followed, InterruptionKind interruption)
    {
        foreach (var wait in followed.Waits.Kinds())
            _pairs.Add((wait, interruption));
        Interrupted?.Invoke(followed.Server, interruption);
    }

    /// <summary>The parts of a server's state whose change is an interruption.</summary>
    private readonly record struct Facts(
        Term Term, NodeId Leader, LogIndex ConfigurationIndex, bool IsRestoring, int FullDisks, bool IsHeapFull,
        KvState State, long OldestRevision, int UsersVersion, bool HasClassData, int ClassVersion)
    {
        public static Facts Of(KvServer server)
        {
            var raft = server.Replica.Raft;
            var state = server.StateMachine.State;
            var usersVersion = server.Users?.Rules.Version ?? 0;
            return new Facts(
                raft.Term, raft.Leader, raft.ConfigurationIndex, server.Replica.State.IsRestoring,
                server.Replica.Snapshots.GivenUp,
                server.Node.Memory.IsHeapFull, state, state.OldestRevision, usersVersion,
                state.Class.Commands > 0, state.Class.Version.Number);
        }
    }

    /// <summary>A server, with what it had after its last callback.</summary>
    private sealed record Followed(Machine Machine, KvServer Server)
    {
        public OpenWaits Waits { get; set; }

        public required Facts Facts { get; set; }
    }
}
