using RaftKv.Etcd;
using RaftKv.Scheduling;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Faults;
using RaftKv.Sim.World;
using RaftKv.Storage;

namespace RaftKv.Sim.Cluster;

/// <summary>Finds what a node still holds when the cluster has converged, and no client is left to own it.</summary>
internal static class Leftovers
{
    public const string Property = "nothing is left";
    public const string Bounds = "memory and disk are bounded";

    /// <summary>A flush of one short entry takes more room in a file than the entry does in memory.</summary>
    private const int FileBytesPerLogByte = 3;

    /// <summary>The first file may have only one needed entry, and the last ones may be nearly empty.</summary>
    private const int SpareSegments = 4;

    /// <summary>In each direction, one for Raft and one for each of up to four Clerks inside the node.</summary>
    private const int ConnectionsPerPeer = 10;

    /// <summary>The headers and checksums of a snapshot, and members that have left since.</summary>
    private const int SnapshotOverheadBytes = 500;

    /// <summary>A record of the history with a short key and no old value.</summary>
    private const int ShortItemBytes = 8;

    // Beside these, a node may have a timer for each machine to which it connects.
    private const int TimersOfNode = 8;
    private const int TimersPerGroup = 3;

    /// <summary>Names one thing that a node should have given up; null if there is none.</summary>
    public static string? OnNode(SimCluster cluster, int host)
    {
        KvServer[] servers = [.. cluster.ServersOn(host).Where(server => !server.Replica.IsStopped)];
        if (servers.Length == 0)
            return null;
        var machine = cluster.Machines[host];
        var found = servers.Select(server => InServer(server, cluster)).FirstOrDefault(each => each is not null)
            ?? InAccount(servers)
            ?? FirstOf(((machine.Services as EtcdServices)?.ChangesOfUsers ?? 0, "changes of users that wait"))
            ?? OnDisk(machine, servers, cluster.Machines.Count)
            ?? InLogFiles(machine, servers, cluster.Situations)
            ?? InProcess(machine.Host, servers[0].Node, cluster.Machines.Count);
        return found is null ? null : $"{machine.Address} has {found}";
    }

    /// <summary>Like <see cref="OnNode"/>, for a host whose Clerks are disposed.</summary>
    public static string? OnClient(SimNode host) =>
        host.Connections is [var open, ..] ? $"{host} has a connection to {open.RemoteAddress}"
        : host.Time.ArmedTimers > 0 ? $"{host} has {host.Time.ArmedTimers} timers"
        : null;

    /// <summary>Like <see cref="OnNode"/>, for a process that goes on after its node has stopped.</summary>
    public static string? AfterStop(Machine machine, RaftNode node)
    {
        // Some seeds fill the share of the events themselves.
        var uses = Enum.GetValues<MemoryUse>().Where(use => use != MemoryUse.Events);
        var memory = uses.Select(use => (node.Memory.BytesOf(use), $"bytes for {use} in its account"));
        var found = FirstOf([(machine.Disk.OpenFiles, "open files"), .. memory]);
        return found is null ? OnClient(machine.Host) : $"{machine.Address} has {found}";
    }

    private static string? InServer(KvServer server, SimCluster cluster)
    {
        var store = server.StateMachine;
        var overdue = store.State.Sessions.Groups.Select(group => group.Oldest!)
            .Count(session => store.TimeMs - session.LastUsedMs > session.TimeoutMs);
        // The etcd API's own Clerk has no connection whose end cancels its request, which waits for its deadline.
        var watches = server.Watches.All.Count(watch => !(server.HasEtcdApi && watch.NeedsLeader));
        var uncompacted = Math.Max(0, server.Replica.Snapshots.LastCut.Index - server.Replica.Raft.Snapshot.Index);
        var found = FirstOf(
            (uncompacted, "entries that its last snapshot has not replaced"),
            (overdue, "sessions that have expired"),
            (store.State.Pins.Count, "pins of its history"),
            (store.PausedEventReaders.Count, "readers of its history"),
            (store.Awaited.Count, "views that wait for a write"),
            (watches, "watches"),
            (server.Class?.Waiters.Count ?? 0, "queries that wait"),
            (server.Replica.Proposals.Count, "proposals that wait"),
            (server.Replica.Raft.LastIndex - server.Replica.Raft.DurableIndex, "entries that wait for its disk"),
            (server.Replica.WaitingReads, "reads that wait"),
            (server.Memory.PendingBytes, "bytes set aside for writes in progress"));
        found ??= store.History.CanDrop ? "compacted history that nobody needs" : null;
        found ??= OfDeletedData(server, cluster);
        return found is null ? null : $"{found} in {server.Group}";
    }

    /// <summary>A store that has shrunk to less than half gives its disk back, if that has room.</summary>
    private static string? OfDeletedData(KvServer server, SimCluster cluster)
    {
        var store = server.StateMachine;
        // A server that was removed during a transfer keeps the files of a state that it never had.
        var isMember = cluster.Groups.First(group => group.Id == server.Group).Members?.Find(server.Replica.Raft.Id)
            is not null;
        if (!isMember && server.Replica.Snapshots.Newest.Index > server.Replica.Applied)
            return null;
        var stored = server.Replica.Snapshots.NewestFullBytes;
        var members = Consensus.ConfigurationCodec.Encode(server.Replica.Raft.Configuration).Length;
        var most = (2 * (store.StateBytes + members)) + store.Sizes.ShrunkBytes + SnapshotOverheadBytes;
        // Each block begins with its length. Some seeds have a block for each item.
        most += most / Math.Max(store.Sizes.SnapshotBlockBytes, ShortItemBytes) * sizeof(int);
        return stored > most && !server.Disk.WasDiskFull
            ? $"a snapshot of {stored} bytes for a store of {store.StateBytes}"
            : null;
    }

    /// <summary>
    /// The account has exactly the memory of the running servers. <see cref="MemoryCheck"/> compares their own figures
    /// with their content.
    /// </summary>
    private static string? InAccount(KvServer[] servers)
    {
        var account = servers[0].Node.Memory;
        var states = servers.Select(server => server.StateMachine.State);
        var keys = states.Sum(state => state.Memory.KeysBytes);
        var logs = servers.Sum(server => server.Replica.Snapshots.LogBytes);
        return FirstOf(
            (account.BytesOf(MemoryUse.Keys) - keys, "bytes more in its account than its keys take"),
            (account.BytesOf(MemoryUse.Log) - logs, "bytes more in its account than its logs take"),
            (account.IsHeapFull ? 1 : 0, "heap that still counts as full"),
            (account.BytesOf(MemoryUse.Snapshots), "bytes for snapshots in its account"),
            (account.BytesOf(MemoryUse.Answers), "bytes for answers in its account"),
            (account.BytesOf(MemoryUse.Watches), "bytes for watches in its account"));
    }

    private static string? OnDisk(Machine machine, KvServer[] servers, int machines)
    {
        var files = machine.Files;
        // A snapshot that was received in part stays until a later one is in force. The next log file is prepared, and
        // the health check keeps its file.
        var snapshots = servers[0].Node.Groups.Select(group => SnapshotHeader.FileName(group, default));
        string[] owners =
            [.. snapshots.Select(name => name[..SnapshotHeader.GroupNameLength]), BlankSegment.Prefix, "probe"];
        var temporary = files.Names.Where(name => name.EndsWith(TemporaryFiles.Suffix, StringComparison.Ordinal));
        foreach (var owned in temporary.GroupBy(name => Array.Find(owners, owner => IsOf(name, owner))))
        {
            if (owned.Key is null || owned.Count() > 1)
                return $"the temporary files {string.Join(", ", owned)}";
        }

        // Beside its files, a node may hold a deleted snapshot for each machine and each group.
        var mostHandles = files.Names.Count + (machines * servers[0].Node.GroupCount);
        if (machine.Disk.OpenFiles > mostHandles)
            return $"{machine.Disk.OpenFiles} open files, but needs at most {mostHandles}";

        return Array.Find(files.DataNames, name => !files.IsDurable(name)) is { } unflushed
            ? $"changes of {unflushed} that are not flushed"
            : null;

        static bool IsOf(string name, string owner) => name.StartsWith(owner, StringComparison.Ordinal);
    }

    private static string? InLogFiles(Machine machine, KvServer[] servers, Situations situations)
    {
        // If groups share the log, an idle one may keep old files until the log has grown again.
        if (machine.Shards is not null || servers is not [{ Node.GroupCount: 1 } server])
            return null;
        // Entries that a later leader has replaced keep their files until the entries before them are compacted.
        var log = server.Replica.Raft.Log;
        if (log.TermAt(log.BaseIndex) != log.LastTerm && situations.Reached.Contains(Situation.EntriesReplaced))
            return null;
        var names = machine.Files.DataNames.Where(name => SegmentHeader.TryParseName(name, out _));
        int[] segments = [.. names.Select(machine.Files.LengthOf)];
        var logBytes = server.Replica.Snapshots.LogBytes;
        return segments.Sum() > (FileBytesPerLogByte * logBytes) + (SpareSegments * segments.Max())
            ? $"{segments.Length} log files of {segments.Sum()} bytes for a log of {logBytes}"
            : null;
    }

    private static string? InProcess(SimNode host, RaftNode node, int machines)
    {
        if (node.Rpc.Accepted.Count > host.Connections.Count)
            return $"{node.Rpc.Accepted.Count} accepted connections, but only {host.Connections.Count} are open";
        if (node.Rpc.Turns.Reads.Waiting != 0)
            return $"{node.Rpc.Turns.Reads.Waiting} replies that wait for a turn";
        // A stranger owns the connections that it keeps open.
        var ofCluster = host.Connections.Where(connection => connection.RemoteAddress != StrangerFaults.HostName);
        foreach (var connections in ofCluster.GroupBy(connection => connection.RemoteHost))
        {
            if (connections.Count() > ConnectionsPerPeer)
                return $"{connections.Count()} connections with {connections.First().RemoteAddress}";
        }

        var most = TimersOfNode + (TimersPerGroup * node.GroupCount) + machines;
        return host.Time.ArmedTimers > most ? $"{host.Time.ArmedTimers} timers, but needs at most {most}" : null;
    }

    private static string? FirstOf(params ReadOnlySpan<(long Count, string What)> things)
    {
        foreach (var (count, what) in things)
        {
            if (count != 0)
                return $"{count} {what}";
        }

        return null;
    }
}
