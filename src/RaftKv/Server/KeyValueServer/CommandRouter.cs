using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rpc;

namespace RaftKv.Server;

/// <summary>Sends each command whose permissions are checked to the part that answers it.</summary>
/// <remarks>
/// A Clerk's command comes from <see cref="KvService"/>; the etcd API calls <see cref="KvServer"/> on the loop. A read
/// goes to <see cref="KvReader"/>, a watch to <see cref="KvWatcher"/>, and a query of a class to
/// <see cref="ClassServer"/>. Everything else goes through <see cref="RequestsInProgress"/> to
/// <see cref="KvProposer"/>, and so into the log. During a backlog, a write first waits in <see cref="WriteQueue"/>.
/// </remarks>
internal sealed class CommandRouter(
    Replica<KvResult> replica, KvStateMachine machine, KvReader reader, KvWatcher watcher, ClassServer? hosted,
    CommandCheck check, UpgradeGates upgrades, LeaderMaintenance maintenance, RequestsInProgress writes,
    WriteQueue queue, Referral referral)
{
    /// <summary>Says whether the commands in progress are worth waiting for.</summary>
    public Func<RequestState> Progress => field ??= () => RequestStates.At(replica);

    /// <summary>Executes a command. A command that has had to wait begins here again.</summary>
    /// <param name="command">The command.</param>
    /// <param name="client">The connection of its client; <see langword="null"/> for a caller in the node.</param>
    /// <param name="hasQueued">Whether the <see cref="WriteQueue"/> has just released the command.</param>
    public ValueTask<KvReply> ExecuteAsync(KvCommand command, RpcReply? client, bool hasQueued = false)
    {
        var request = command.Request;
        if (hosted is not null && request.IsOfClass)
        {
            if (command.Operation == KvOperation.Query)
                return new(hosted.QueryAsync(command, client));
            if (hosted.Admit(command) is { Passed: null } held)
                return AnswerAsync(held, command, client);
        }

        if (UnversionedCalls.Include(command))
            return new(new KvReply(KvStatus.Rejected, "only a leader may write this key into the log"));
        if (hosted is null && machine.State.Class.WhyUnknown(request) is { } unknown)
            return new(new KvReply(KvStatus.Rejected, unknown));
        if (command.Operation == KvOperation.Watch)
            return WatchAsync(request, client);
        // The election is nearly over, and a client that is sent away would pause for longer.
        if (replica is { Raft.AwaitsLeader: true, IsStopped: false }
            && command.Consistency != ReadConsistency.Stale)
            return ExecuteAfterElectionAsync(command, client);
        if (request.IsReadOnly && command.Consistency != ReadConsistency.Log)
            return reader.ReadAsync(command, client);
        var write = WriteAsync(command, client, hasQueued);
        return hosted is not null && request.IsOfClass ? hosted.CheckAsync(write) : write;
    }

    private ValueTask<KvReply> WatchAsync(KvRequest request, RpcReply? client) =>
        check.ProblemOfWatch(request) is { } problem
            ? new(new KvReply(problem.ToResult()))
            : watcher.WatchAsync(request, client);

    /// <summary>Takes a command to the log: only on the leader, if it is valid, and if all members know it.</summary>
    private ValueTask<KvReply> WriteAsync(KvCommand command, RpcReply? client, bool hasQueued)
    {
        if (replica.Raft.Role != Role.Leader)
            return new(referral.To(replica.Raft.Leader));
        // The checks of a command need the state.
        if (replica.State.IsDropped)
            return new(new KvReply(KvStatus.Busy, "the new leader still restores a snapshot"));
        // A stopped leader may have lost its users, and so refuse what its successor accepts.
        if (check.ProblemOf(command) is { } problem)
            return new(replica.IsStopped ? referral.To(NodeId.None) : new KvReply(problem.ToResult()));
        // History begins before the first write, if possible, so that the revisions of a new cluster are predictable.
        maintenance.BeginHistory();
        var decision = upgrades.Fit(command);
        if (decision.Passed is not { } fitted)
            return AnswerAsync(decision, command, client);
        var mustWait = !hasQueued && queue.Holds(command.Request) && !writes.Contains(fitted);
        return mustWait ? QueueAsync(command, client) : writes.RunAsync(fitted);
    }

    private ValueTask<KvReply> QueueAsync(KvCommand command, RpcReply? client) =>
        queue.RunAsync(new WaitingWrite(command, client, () => ExecuteAsync(command, client, hasQueued: true)));

    /// <summary>Answers a command that a gate has refused or held.</summary>
    private async ValueTask<KvReply> AnswerAsync(GateDecision decision, KvCommand command, RpcReply? client)
    {
        var refusal = decision.Wait is { } wait ? await wait : decision.Refusal;
        return refusal ?? await ExecuteAsync(command, client);
    }

    private async ValueTask<KvReply> ExecuteAfterElectionAsync(KvCommand command, RpcReply? client)
    {
        await replica.NextLeader.WaitAsync();
        return await ExecuteAsync(command, client);
    }
}
