using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rpc;

namespace RaftKv.Server;

/// <summary>Answers the requests that do not enter the log, from this server's state: reads and watches.</summary>
internal sealed class KvReader(KvServer server, Referral referral)
{
    private static readonly KvReply _disconnected = new(KvStatus.Busy, "the client has disconnected");
    private static readonly KvReply _tooMany = new(KvStatus.Busy, "too many reads are waiting for this server");

    // A paused read holds up to a page of memory, so only a few may exist. The others wait without their pages.
    private readonly ReadPlaces _places = new(server.StateMachine.Sizes.PausedReads);

    // A transaction can pass over all keys many times, so transactions get only half of the places.
    private readonly ReadPlaces _transactions = new((server.StateMachine.Sizes.PausedReads + 1) / 2);

    // Callers inside the node have no connection with a queue. Their gets must not wait for a burst of ranges.
    private readonly Queue<Action> _localGets = [];

    /// <summary>The number of reads that have a place for their later slices.</summary>
    public int LongReads => _places.Taken;

    private KvStateMachine Machine => server.StateMachine;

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
        if (outcome.Status != ReadStatus.Ready)
            return outcome.Status == ReadStatus.Busy ? _tooMany : referral.To(outcome.Leader);
        var share = server.Turns.Reads;
        var waiting = share.Waiting + _places.Waiting + _transactions.Waiting;
        if (client is not null && waiting >= Machine.Sizes.WaitingReplies)
            return _tooMany;
        var queue = client?.WaitingReads ?? (command.Request.Range?.Single is null ? null : _localGets);
        if (!await WaitForRoomAsync(share, queue, client))
            return SendElsewhere();
        if (IsUnwanted(command.Request, client))
            return _disconnected;
        if (server.Gates.LacksHistory(command.Request))
            return UpgradeGates.NoHistory;
        KvResult result;
        KvExecution? paused;
        using (share.BeginSlice())
            result = Machine.BeginQuery(command.Request, out paused);
        return paused is null ? ReplyTo(command, result) : await FinishAsync(command, paused, client);
    }

    /// <summary>Waits until a share has room, and the state is that of an applied entry. Then read at once.</summary>
    /// <returns>False if the server has stopped, or if the caller has cancelled the wait.</returns>
    public async ValueTask<bool> WaitForRoomAsync(
        TurnShare share, Queue<Action>? queue = null, RpcReply? client = null,
        CancellationToken cancellationToken = default)
    {
        while (!server.Replica.IsStopped && !cancellationToken.IsCancellationRequested)
        {
            if (!server.Replica.Snapshots.IsStateWhole)
                await WaitForStateAsync(cancellationToken);
            else if (client?.Congestion() is { } congestion)
                await congestion;
            else if (share.HasRoom)
                return true;
            else if (cancellationToken.CanBeCanceled)
                await share.WaitUnlessCancelledAsync(queue, cancellationToken);
            else
                await share.WaitAsync(queue);
        }

        return false;
    }

    /// <summary>Answers when there are changes, or when the time is over.</summary>
    public async ValueTask<KvReply> WatchAsync(KvRequest request, RpcReply? client)
    {
        if (server.Gates.LimitsOf(request).Check.Of(request) is { } problem)
            return new KvReply(problem.ToResult());
        var deadline = Deadline.After(server.Node.Time, request.Time);
        var disconnected = client?.BeginLongPoll() ?? CancellationToken.None;
        using var reader = new KvEventReader(Machine, request.Range!, request.Revision, KvPrevious.BeforeChange);
        using var page = new EventPage(server, reader);
        while (true)
        {
            var isReady = await WaitForRoomAsync(server.Turns.Watches, client: client);
            if (disconnected.IsCancellationRequested)
                return _disconnected;
            // Without a leader, another server may know more.
            if (!isReady || server.Replica.Raft.Leader == NodeId.None)
                return SendElsewhere();
            if (page.ReadSlice() is { } reply)
                return reply;
            if (reader.IsWithinRevision && client?.EnterLine() is { } front)
            {
                page.Rewind();
                await front;
            }

            if (reader.Next <= Machine.Revision)
                continue;
            if (server.Node.Time.GetTimestamp() >= deadline)
                return page.ToReply();
            server.Chores.LookSoon();
            reader.SkipTo(await server.Watches.WaitAsync(request.Range!, reader.Next, deadline, disconnected));
        }
    }

    private static KvReply ReplyTo(KvCommand command, in KvResult result) =>
        new(result with { IsStale = command.Consistency == ReadConsistency.Stale });

    /// <summary>Ends early, and without an exception, if the token is cancelled on the loop.</summary>
    private async Task WaitForStateAsync(CancellationToken cancellationToken)
    {
        var ended = new TaskCompletionSource();
        using var onCancel = cancellationToken.Register(() => ended.TrySetResult());
        EndWhenWhole();
        await ended.Task;

        async void EndWhenWhole()
        {
            await server.Replica.ReadStaleAsync();
            ended.TrySetResult();
        }
    }

    /// <summary>Runs the later slices of a read. It begins again whenever it has had to give up its state.</summary>
    public async ValueTask<KvReply> FinishAsync(KvCommand command, KvExecution? paused, RpcReply? client)
    {
        var request = command.Request;
        request.Views?.IsLongRead = true;
        // The line comes first, so that no place waits for a slow client.
        if (client?.EnterLine() is { } front)
        {
            Abandon(ref paused);
            await front;
        }

        ReadPlaces[] needed = request.Transaction is null ? [_places] : [_transactions, _places];
        foreach (var places in needed)
        {
            if (places.Take() is not { } place)
                continue;
            Abandon(ref paused);
            await place;
        }

        try
        {
            var backlog = new ReaderBacklog(Machine);
            while (!server.Replica.IsStopped)
            {
                if (!await WaitForRoomAsync(server.Turns.LongReads, cancellationToken: Machine.StateEnds))
                {
                    Abandon(ref paused);
                    continue;
                }

                if (IsUnwanted(request, client))
                    return _disconnected;
                if (paused is null)
                    backlog = new ReaderBacklog(Machine);
                if (backlog.WhyTooLarge() is { } problem)
                    return new KvReply(KvStatus.Busy, problem);
                using var slice = server.Turns.LongReads.BeginSlice();
                var result = paused is null ? Machine.BeginQuery(request, out paused) : paused.Resume();
                if (paused is not { IsPaused: true })
                    return ReplyTo(command, result);
            }

            return SendElsewhere();
        }
        finally
        {
            Abandon(ref paused);
            Array.ForEach(needed, places => places.Free());
        }
    }

    /// <summary>While a read has waited, its group may have stopped on this node and started again.</summary>
    private KvReply SendElsewhere() =>
        server.Replica.IsStopped && server.Node.Find(server.Group) is { IsStopped: false } successor
            ? new Referral(server.Node, successor).To(successor.Raft.Leader)
            : referral.To(NodeId.None);

    private static bool IsUnwanted(KvRequest request, RpcReply? client) =>
        client is { IsUnwanted: true } || request.Views is { IsDisposed: true };

    private static void Abandon(ref KvExecution? paused)
    {
        paused?.Slices.Release();
        paused = null;
    }
}
