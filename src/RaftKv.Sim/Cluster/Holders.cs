using System.Reflection;
using System.Runtime.CompilerServices;
using RaftKv.Etcd.Services;
using RaftKv.KeyValue;
using RaftKv.Scheduling;
using RaftKv.Server;
using RaftKv.Sim.Checks.Etcd;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Cluster;

/// <summary>
/// Compares what one part of a node keeps for another with its living owners, throughout a run. At rest, a restart may
/// long have freed what was leaked.
/// </summary>
internal sealed class Holders(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
{
    public const string Property = "whatever is held has an owner";

    /// <summary>A prime, so that the looks meet each node of a cluster whose turns have a fixed order.</summary>
    private const int TurnsPerLook = 97;

    private static readonly Type _longRead = FrameOf(typeof(KvReader), nameof(KvReader.FinishAsync));

    private int _turns;
    private bool _isStopped;

    public void Start() => world.Scheduler.CallbackEnded += CountTurn;

    /// <summary>Call this before the simulator itself becomes a caller that waits.</summary>
    public void Stop() => _isStopped = true;

    private void CountTurn(SimLoop loop)
    {
        if (++_turns % TurnsPerLook == 0)
            LookSoon(loop);
    }

    /// <summary>An event of the world waits for all posted work, so nothing is on its way to its next owner.</summary>
    private void LookSoon(SimLoop loop)
    {
        foreach (var (host, machine) in cluster.Machines.Index().Where(each => each.Item.Host.Index == loop.Index))
            world.After(TimeSpan.Zero, () => Look(host, machine));
    }

    private void Look(int host, Machine machine)
    {
        if (_isStopped || machine.Host.IsPaused || machine.IsExiting
            || machine.Server is not { Replica.IsStopped: false } first)
            return;
        KvServer[] servers = [.. cluster.ServersOn(host).Where(each => !each.Replica.IsStopped)];
        var waitingReads = servers.Select(server => server.Replica.PendingReads);
        var lines = first.Node.Rpc.Accepted.All.Select(connection => connection.ReplyQueue);
        var shares = machine.LateShares.Append(first.Turns.LongReads);
        var calls = new LivingCalls([.. machine.OpenCalls, .. waitingReads, .. lines, .. shares]);
        var found = InPort(first.Node, machine) ?? InTurns(first.Turns, machine)
            ?? InAccount(first.Node.Memory, calls, machine);
        if (machine.Node?.Options.KeyValue.ValueMemory is { NeedsEvictor: true } values)
            found ??= $"{values.Bytes} bytes of values, some of which have no room or no store";
        foreach (var server in servers)
        {
            found ??= InReplica(server.Replica) ?? ForWrites(server) ?? ForReads(server, calls);
            found ??= BacklogCheck.ExcessOf(server.StateMachine);
        }

        var slots = servers.Sum(server => server.Reads.LongReads);
        if (slots != 0)
            found ??= Excess(slots, "slots for long reads", calls.Inside(_longRead), "reads that have paused");
        if (found is not null)
            world.Fail(Property, $"{machine.Address} holds {found}");
    }

    private static string? InReplica(Replica<KvResult> replica)
    {
        var raft = replica.Raft;
        foreach (var index in replica.Proposals.Indexes)
        {
            if (raft.Role != Consensus.Role.Leader || index <= replica.Applied || index > raft.LastIndex)
                return $"a proposal for entry {index}, but is a {raft.Role} that has applied {replica.Applied}";
        }

        if (replica.State.IsConsistent && replica.PendingReads.FirstIndex <= replica.Applied)
            return $"a read for entry {replica.PendingReads.FirstIndex}, which it has applied";
        return Excess(replica.NextLeader.Count, "requests", raft.IsReplacingLeader, "a failover");
    }

    /// <summary>The owners are the entries for which callers wait.</summary>
    private static string? ForWrites(KvServer server)
    {
        var replica = server.Replica;
        // A proposal gets its entry in the next turn, which may begin a moment later.
        if (replica.Proposals.Count > replica.Proposals.Indexes.Count())
            return null;
        var commands = replica.Proposals.Indexes.Select(index => replica.Raft.Log[index])
            .Where(entry => entry.Kind == Consensus.EntryKind.Command)
            .Select(entry => KvCommandCodec.Decode(entry.Data)).ToList();
        foreach (var (client, number) in server.RequestsInProgress)
        {
            if (!commands.Exists(command => (command.ClientId, command.RequestId) == (client, number)))
                return $"request {number} of client {client} as in progress, but waits for no entry of it";
        }

        // For older members, a refusal takes the place of a write that lacks space. It does not tell the write's size.
        if (commands.Exists(command => command.Limits.MaxStoreBytes == OlderRefusals.OutOfSpaceQuota))
            return null;
        var cost = commands.Sum(command => server.Memory.CostOf(command.Request));
        return Difference(server.Memory.PendingBytes, "reserved bytes", cost, "its proposals");
    }

    private static string? ForReads(KvServer server, LivingCalls calls)
    {
        var store = server.StateMachine;
        var watches = server.Watches.Count == 0 ? [] : server.Watches.All.ToArray();
        // The etcd API's own Clerk needs no connection.
        var polls = watches.Where(watch => watch.NeedsLeader && !server.HasEtcdApi);
        var connections = server.Node.Rpc.Accepted.All.Where(connection => connection.LongPolls > 0);
        var abandoned = polls.Count(poll => !connections.Any(each => each.Closing == poll.OnDisconnect.Token));
        return Orphans(store.State.Pins.Select(pin => pin.Owner), "pins of its history")
            ?? Orphans(store.Awaited.Values, "views of writes")
            ?? Orphans(store.PausedEventReaders, "readers of events")
            ?? Orphans(watches.Where(watch => !watch.NeedsLeader), "subscriptions")
            ?? Excess(abandoned, "watches of Clerks", hasOwner: false, "a request on an open connection");

        string? Orphans(IEnumerable<object> held, string things) =>
            Excess(held.Count(each => !calls.Own(each)), things, hasOwner: false, "a call that could release them");
    }

    private string? InAccount(MemoryAccount account, LivingCalls calls, Machine machine)
    {
        var events = account.BytesOf(MemoryUse.Events) - (configuration.Etcd?.EventsOfOthers(account) ?? 0);
        if (events == 0 && account.BytesOf(MemoryUse.Watches) == 0 && account.BytesOf(MemoryUse.Answers) == 0)
            return null;
        var streams = calls.All<Dictionary<long, Watch>>();
        var watches = streams.SelectMany(byId => byId.Values).Sum(watch => watch.MemoryBytes);
        var answers = calls.All<MemoryHold>().Where(hold => hold.Use == MemoryUse.Answers).Sum(hold => hold.Bytes)
            + ReservedFor(MemoryUse.Answers);
        return Difference(account.BytesOf(MemoryUse.Watches), "bytes for watches", watches, "its streams")
            ?? Difference(account.BytesOf(MemoryUse.Answers), "bytes for answers", answers, "its calls")
            ?? Difference(events, "bytes for events", ReservedFor(MemoryUse.Events), "its streams");

        long ReservedFor(MemoryUse use) => machine.Reservations.Where(each => each.Use == use).Sum(each => each.Bytes);
    }

    /// <summary>All posted turns have run, except those that the seed delays.</summary>
    private string? InTurns(TurnBudget turns, Machine machine)
    {
        foreach (var share in (TurnShare[])[turns.Applying, turns.Reads, turns.LongReads, turns.Watches])
        {
            var isDelayed = machine.LateShares.Contains(share)
                || (share == turns.LongReads && configuration.Etcd?.TurnTime > TimeSpan.Zero);
            if (share.HasBudget ? share.Waiting != 0 : !isDelayed)
                return $"{share.Waiting} callers for a turn that does not come";
        }

        return null;
    }

    private static string? InPort(RaftNode node, Machine machine)
    {
        string? found = null;
        var connections = machine.Host.Connections;
        foreach (var ofHost in node.Rpc.Accepted.All.GroupBy(connection => connection.RemoteAddress))
        {
            var open = connections.Count(connection => connection.RemoteAddress == ofHost.Key);
            var slots = ofHost.Sum(connection => connection.Unanswered);
            var taps = machine.Monitor?.Connections.Where(tap => tap.Remote == ofHost.Key);
            var requests = taps?.Sum(tap => tap.Unanswered) ?? slots;
            found ??= Excess(ofHost.Count(), "slots of its port", open, "connections of one host")
                ?? Excess(slots, "slots of its connections", requests, "requests of one host")
                ?? Excess(ofHost.Sum(each => each.LongPolls), "long polls", requests, "requests of one host");
        }

        return found;
    }

    private static Type FrameOf(Type type, string method) =>
        type.GetMethod(method)!.GetCustomAttribute<AsyncStateMachineAttribute>()!.StateMachineType;

    /// <summary>For things whose amount follows from their owners.</summary>
    private static string? Difference(long held, string things, long needed, string owners) =>
        held != needed ? $"{held} {things}, but {owners} need {needed}" : null;

    /// <summary>For things of which an owner has at most one.</summary>
    private static string? Excess(long held, string things, int living, string owners) =>
        held < 0 || held > living ? $"{held} {things} for {living} {owners}" : null;

    /// <summary>For things of which an owner may have any number.</summary>
    private static string? Excess(long held, string things, bool hasOwner, string owner) =>
        held != 0 && !hasOwner ? $"{held} {things} without {owner}" : null;
}
