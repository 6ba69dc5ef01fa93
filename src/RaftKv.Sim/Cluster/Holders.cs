using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Cluster;

/// <summary>
/// Compares what one part of a node keeps for another with its living owners, throughout a run. At rest, a restart may
/// long have freed what was leaked.
/// </summary>
internal sealed class Holders(SimWorld world, SimCluster cluster)
{
    public const string Property = "whatever is held has an owner";

    private const int TurnsPerLook = 100;

    private int _turns;
    private bool _isStopped;

    public void Start() => world.Scheduler.CallbackEnded += CountTurn;

    /// <summary>Call this before the simulator itself becomes a caller that waits.</summary>
    public void Stop() => _isStopped = true;

    private void CountTurn(SimLoop loop)
    {
        // An event of the world waits for all posted work, so nothing is on its way to its next owner then.
        if (++_turns % TurnsPerLook == 0)
            world.After(TimeSpan.Zero, Look);
    }

    private void Look()
    {
        if (_isStopped)
            return;
        foreach (var (host, machine) in cluster.Machines.Index())
        {
            if (machine.Host.IsPaused || machine.IsExiting || machine.Server is not { Replica.IsStopped: false } first)
                continue;
            var found = InPort(first.Node, machine) ?? InQueues(first.Turns);
            foreach (var server in cluster.ServersOn(host).Where(each => !each.Replica.IsStopped))
                found ??= InReplica(server.Replica) ?? ForWrites(server) ?? ForReads(server, [.. machine.OpenCalls]);
            if (found is not null)
                world.Fail(Property, $"{machine.Address} holds {found}");
        }
    }

    private static string? InReplica(Replica<KvResult> replica)
    {
        var raft = replica.Raft;
        foreach (var index in replica.Proposals.Indexes)
        {
            if (raft.Role != Consensus.Role.Leader || index <= replica.Applied || index > raft.LastIndex)
                return $"a proposal for entry {index}, but is a {raft.Role} that has applied {replica.Applied}";
        }

        if (replica.Snapshots.IsStateWhole && replica.FirstReadIndex <= replica.Applied)
            return $"a read for entry {replica.FirstReadIndex}, which it has applied";
        return Excess(replica.NextLeader.Count, "requests", raft.IsReplacingLeader, "a failover");
    }

    private static string? ForWrites(KvServer server)
    {
        var proposals = server.Replica.Proposals.Count;
        return Excess(server.RequestsInProgress, "requests in progress", proposals, "proposals")
            ?? Excess(server.Memory.PendingBytes, "reserved bytes", proposals > 0, "a proposal");
    }

    private static string? ForReads(KvServer server, object[] calls)
    {
        var store = server.StateMachine;
        var memory = server.Node.Memory;
        var hasWatcher = calls.Any(call => call is WatchRequest);
        var hasViewer = calls.Any(call => call is not (WatchRequest or LeaseKeepAliveRequest or PutRequest));
        var polls = server.Watches.All.Count(watch => watch.NeedsLeader);
        // The etcd API's own Clerk needs no connection.
        var pollers = server.HasEtcdApi ? polls : server.Node.Rpc.Accepted.All.Sum(each => each.LongPolls);
        var pins = store.State.Pins.Count;
        var longReads = server.Reader.LongReads;
        var pausedReads = server.Turns.LongReads.Waiting + server.Replica.WaitingReads;
        return Excess(pins, "pins of its history", hasViewer ? pins : longReads, "readers")
            ?? Excess(longReads, "slots for long reads", pausedReads, "reads that wait")
            ?? Excess(store.Awaited.Count, "views of writes", calls.Length, "calls")
            ?? Excess(polls, "watches of Clerks", pollers, "requests on open connections")
            ?? Excess(server.Watches.Count - polls, "subscriptions", calls.Length > 0, "a call")
            ?? Excess(memory.BytesOf(MemoryUse.Watches), "bytes for watches", hasWatcher, "a stream");
    }

    private static string? InQueues(TurnBudget turns)
    {
        TurnShare[] shares = [turns.Applying, turns.Reads, turns.LongReads, turns.Watches];
        return shares.Select(share => Excess(share.Waiting, "callers in a queue", !share.HasRoom, "a full turn"))
            .FirstOrDefault(found => found is not null);
    }

    private static string? InPort(RaftNode node, Machine machine)
    {
        var accepted = node.Rpc.Accepted;
        var slots = accepted.All.Sum(connection => connection.Unanswered);
        var requests = machine.Monitor?.Connections.Sum(tap => tap.Unanswered) ?? slots;
        return Excess(accepted.Count, "slots of its port", machine.Host.Connections.Count, "connections")
            ?? Excess(slots, "slots of its connections", requests, "requests")
            ?? Excess(accepted.All.Sum(connection => connection.LongPolls), "long polls", requests, "requests");
    }

    /// <summary>For things of which an owner has at most one.</summary>
    private static string? Excess(long held, string things, int living, string owners) =>
        held < 0 || held > living ? $"{held} {things} for {living} {owners}" : null;

    /// <summary>For things of which an owner may have any number.</summary>
    private static string? Excess(long held, string things, bool hasOwner, string owner) =>
        held != 0 && !hasOwner ? $"{held} {things} without {owner}" : null;
}
