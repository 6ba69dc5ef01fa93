using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rpc;

namespace RaftKv.Server;

/// <summary>Answers the requests that do not enter the log, from this server's state: reads and watches.</summary>
internal sealed class KvReader(KvServer server, Referral referral)
{
    /// <summary>Answers a read as soon as the state is recent enough for its consistency.</summary>
    public async ValueTask<KvReply> ReadAsync(KvCommand command, RpcReply? client)
    {
        var isStale = command.Consistency == ReadConsistency.Stale;
        // A cluster that began with a restore was never empty.
        if (isStale && server.Replica.Raft.IsBlank)
            return referral.To(server.Replica.Raft.Leader);
        var outcome = isStale
            ? await server.Replica.ReadStaleAsync()
            : await server.Replica.ReadAsync(byLease: command.Consistency == ReadConsistency.Lease);
        // During the wait a snapshot may have begun to replace the state, so ask the replica again.
        while (outcome.Status == ReadStatus.Ready
            && (client is { } far ? far.WaitForTurn() : server.Turns.Wait()) is { } turn)
            outcome = await turn ? await server.Replica.ReadStaleAsync() : outcome with { Status = ReadStatus.Busy };
        if (client is { IsUnwanted: true })
            return new KvReply(KvStatus.Busy, "the client has disconnected");
        var reply = outcome.Status switch
        {
            ReadStatus.Ready when server.Gates.LacksHistory(command.Request) => UpgradeGates.NoHistory,
            ReadStatus.Ready => new KvReply(server.StateMachine.Query(command.Request) with { IsStale = isStale }),
            ReadStatus.Busy => new KvReply(KvStatus.Busy, "too many reads are waiting for this server"),
            _ => referral.To(outcome.Leader),
        };
        if (client is null)
            server.Turns.Spend(reply.Result);
        return reply;
    }

    /// <summary>Answers when there are changes, or when the time is over.</summary>
    public async ValueTask<KvReply> WatchAsync(KvRequest request, RpcReply? client)
    {
        if (server.Gates.LimitsOf(request).Check.Of(request) is { } problem)
            return new KvReply(problem.ToResult());
        var deadline = Deadline.After(server.Node.Time, request.Time);
        var revision = request.Revision;
        var disconnected = client?.BeginLongPoll() ?? CancellationToken.None;
        while (true)
        {
            // A snapshot may be replacing the state.
            var ready = await server.Replica.ReadStaleAsync();
            if (disconnected.IsCancellationRequested)
                return new KvReply(KvStatus.Busy, "the client has disconnected");
            // Without a leader, another server may know more.
            if (ready.Status != ReadStatus.Ready || server.Replica.Raft.Leader == NodeId.None)
                return referral.To(ready.Leader);
            var result = server.StateMachine.ReadEvents(request.Range!, revision);
            if (result.Events is not { Changes.Count: 0 } events)
                return new KvReply(result);
            if (events.Revision < server.StateMachine.Revision)
            {
                revision = events.Revision + 1;
                await Task.Yield();
            }
            else if (server.Node.Time.GetTimestamp() >= deadline)
            {
                return new KvReply(result);
            }
            else
            {
                server.Chores.LookSoon();
                revision = await server.Watches.WaitAsync(request.Range!, revision, deadline, disconnected);
            }
        }
    }
}
