using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Scheduling;

namespace RaftKv.Server;

/// <summary>
/// Answers gets, ranges and transactions without writes from this server's state. They do not enter the log. Most end
/// in their first slice; the others go on in <see cref="FinishAsync"/>.
/// </summary>
internal sealed class KvReader(IReplica replica, KvStateMachine machine, ReadGate gate, UpgradeGates upgrades)
{
    /// <summary>A read may begin again so often after a wait for the disk. Then it counts as a long one.</summary>
    private const int MostRestarts = 3;

    // Serves all first slices, until one of them misses bytes.
    private ColdReads _cold = new();

    /// <summary>The answer to a read whose client has left. Nobody gets it.</summary>
    public static KvReply Disconnected { get; } = new(KvStatus.Busy, "the client has disconnected");

    /// <summary>Answers a read as soon as the state is recent enough for its consistency.</summary>
    public async ValueTask<KvReply> ReadAsync(KvCommand command, IClientFlow? client)
    {
        if (gate.RefusalOf(await gate.PassBarrierAsync(command.Consistency)) is { } refusal)
            return refusal;
        // The etcd API limits its calls by their memory.
        var isOfClerk = client is RpcReply;
        if (isOfClerk && gate.IsOverloaded)
            return gate.RefuseOverload();
        var share = machine.Turns.Reads;
        // The gets of the etcd API must not wait for a burst of ranges, even on their own connection.
        var queue = !isOfClerk && command.Request.Range?.Single is not null ? TurnShare.Express : null;
        for (var restarts = 0; ; restarts++)
        {
            if (!await gate.NextSliceAsync(share, client, queue))
                return gate.SendElsewhere();
            if (IsUnwanted(command.Request, client))
                return Disconnected;
            // A backup begins by asking for the map of the shards, and must work without a leader.
            var asksForMap = command is { Operation: KvOperation.Get, Consistency: ReadConsistency.Stale }
                && command.Key == KvKey.OfShardMap && !command.Request.NeedsHistory;
            if (!asksForMap && upgrades.LacksHistory(command.Request))
                return UpgradeGates.NoHistory;
            KvResult result;
            KvExecution? paused;
            using (share.BeginSlice())
            using (_cold.Enter(machine.State))
                result = machine.BeginQuery(command.Request, out paused);
            if (paused is null)
                return ReplyTo(command, result);
            if (!_cold.WillShare || restarts == MostRestarts)
                return await FinishAsync(command, paused, client);
            // The bytes come into the memory for values. So the read holds nothing meanwhile, and needs no permit.
            paused.Slices.Release();
            if (!await gate.Loads.TryLoadAsync(TakeColdReads(), client, CancellationToken.None))
                return gate.GiveUpOnDisk();
        }
    }

    /// <summary>Runs the later slices of a read. It begins again whenever it has had to give up its state.</summary>
    public async ValueTask<KvReply> FinishAsync(KvCommand command, KvExecution? paused, IClientFlow? client)
    {
        var request = command.Request;
        request.Views?.IsLongRead = true;
        using var scope = gate.Open(client);
        scope.Paused = paused;
        if (_cold.IsWaiting)
            scope.Cold = TakeColdReads();
        // Only the scope may refer to the execution, which it can give up.
        paused = null;
        await scope.AcquirePermitsAsync(request);
        var share = machine.Turns.LongReads;
        while (!replica.IsStopped)
        {
            var stateEnds = machine.StateEnds;
            if (!await scope.TryLoadAsync(stateEnds) && !stateEnds.IsCancellationRequested)
                return gate.GiveUpOnDisk();
            if (!await scope.NextSliceAsync(share, stateEnds))
            {
                scope.Abandon();
                continue;
            }

            if (IsUnwanted(request, client))
                return Disconnected;
            if (scope.WhyTooSlow() is { } problem)
                return new KvReply(KvStatus.Busy, problem);
            var result = RunSlice(request, scope, share);
            if (scope.Paused is not { IsPaused: true })
                return ReplyTo(command, result);
        }

        return gate.SendElsewhere();
    }

    private static KvReply ReplyTo(KvCommand command, in KvResult result) =>
        new(result with { IsStale = command.Consistency == ReadConsistency.Stale });

    private static bool IsUnwanted(KvRequest request, IClientFlow? client) =>
        client is { IsUnwanted: true } || request.Views is { IsDisposed: true };

    private ColdReads TakeColdReads()
    {
        var taken = _cold;
        _cold = new ColdReads();
        return taken;
    }

    private KvResult RunSlice(KvRequest request, ReadScope scope, TurnShare share)
    {
        using var slice = share.BeginSlice();
        using var cold = scope.Cold.Enter(machine.State);
        if (scope.Paused is { } execution)
            return execution.Resume();
        var result = machine.BeginQuery(request, out var paused);
        scope.Paused = paused;
        return result;
    }
}
