using RaftKv.Etcd;
using RaftKv.Scheduling;
using RaftKv.Server;
using RaftKv.Sim.Faults;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using RaftKv.Storage;

namespace RaftKv.Sim.Cluster;

/// <summary>Finds what a node still holds when the cluster has converged, and no client is left to own it.</summary>
internal static class Leftovers
{
    public const string Property = "nothing is left";
    public const string Bounds = "memory and disk are bounded";

    /// <summary>In each direction, one for Raft and one for each of up to four Clerks inside the node.</summary>
    private const int ConnectionsPerPeer = 10;

    // Beside these, a node may have a timer for each machine to which it connects.
    private const int TimersOfNode = 9;
    private const int TimersPerGroup = 3;

    /// <summary>Names one thing that a node should have given up; null if there is none.</summary>
    public static string? OnNode(SimCluster cluster, int host, EtcdSettings? etcd)
    {
        KvServer[] servers = [.. cluster.ServersOn(host).Where(server => !server.Replica.IsStopped)];
        if (servers.Length == 0)
            return null;
        var machine = cluster.Machines[host];
        var found = servers.Select(InServer).FirstOrDefault(each => each is not null)
            ?? InAccount(servers, etcd)
            ?? (machine.Node?.Options.KeyValue.ValueMemory is { NeedsEvictor: true } ? "values without room" : null)
            ?? FirstOf(((machine.Services as EtcdServices)?.ChangesOfUsers ?? 0, "changes of users that wait"))
            ?? OnDisk(machine, servers, cluster.Machines.Count)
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

    private static string? InServer(KvServer server)
    {
        var store = server.StateMachine;
        var overdue = store.State.Sessions.Groups.Select(group => group.Oldest!)
            .Count(session => store.TimeMs - session.LastUsedMs > session.TimeoutMs);
        // The etcd API's own Clerk has no connection whose end cancels its request, which waits for its deadline.
        var watches = server.Watches.All.Count(watch => !(server.HasEtcdApi && watch.NeedsLeader));
        // A class whose shadow has ended during a snapshot takes that again at the next entry.
        var uncompacted = server.Class is not null && store.State.Class.Object.WantsSnapshot ? 0
            : Math.Max(0, server.Replica.Snapshots.LastCut.Index - server.Replica.Raft.Snapshot.Index);
        var found = FirstOf(
            (uncompacted, "entries that its last snapshot has not replaced"),
            (server.Replica.Spill.Bytes, "bytes of spilled entries"),
            (overdue, "sessions that have expired"),
            (store.State.Pins.Count, "pins of its history"),
            (store.PausedEventReaders.Count, "readers of its history"),
            (store.Awaited.Count, "views that wait for a write"),
            (watches, "watches"),
            (server.Class?.Waiters.Count ?? 0, "queries that wait"),
            (server.Class?.OpenQueries ?? 0, "queries without a result"),
            (server.Replica.Proposals.Count, "proposals that wait"),
            (server.Replica.Raft.LastIndex - server.Replica.Raft.DurableIndex, "entries that wait for its disk"),
            (server.Replica.WaitingReads, "reads that wait"),
            (server.Reads.LongReads, "permits of long reads"),
            (server.Memory.PendingBytes, "bytes set aside for writes in progress"));
        found ??= store.History.CanDrop ? "compacted history that nobody needs" : null;
        return found is null ? null : $"{found} in {server.Group}";
    }

    /// <summary>The account has exactly the memory of the running servers, and what the seed itself takes.</summary>
    private static string? InAccount(KvServer[] servers, EtcdSettings? etcd)
    {
        var account = servers[0].Node.Memory;
        var states = servers.Select(server => server.StateMachine.State);
        var keys = states.Sum(state => state.Memory.KeysBytes);
        var shadows = states.Sum(state => state.Class.ShadowBytes);
        var logs = servers.Sum(server => server.Replica.Snapshots.LogBytes);
        var events = account.BytesOf(MemoryUse.Events) - (etcd?.EventsOfOthers(account) ?? 0);
        return FirstOf(
            (account.BytesOf(MemoryUse.Keys) - keys, "bytes more in its account than its keys take"),
            (account.BytesOf(MemoryUse.Log) - logs, "bytes more in its account than its logs take"),
            (account.IsHeapFull ? 1 : 0, "heap that still counts as full"),
            (account.BytesOf(MemoryUse.Snapshots) - shadows, "bytes for snapshots in its account"),
            (account.BytesOf(MemoryUse.Requests), "bytes for requests in its account"),
            (account.BytesOf(MemoryUse.Answers), "bytes for answers in its account"),
            (events, "bytes for events in its account"),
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

    private static string? InProcess(SimNode host, RaftNode node, int machines)
    {
        if (node.Rpc.Accepted.Count > host.Connections.Count)
            return $"{node.Rpc.Accepted.Count} accepted connections, but only {host.Connections.Count} are open";
        if (node.Rpc.Turns.Reads.Waiting != 0)
            return $"{node.Rpc.Turns.Reads.Waiting} replies that wait for a turn";
        // A stranger owns the connections that it keeps open.
        var ofCluster = host.Connections.Where(connection =>
            connection.RemoteAddress is not (StrangerFaults.HostName or ConnectionFloods.HostName));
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
