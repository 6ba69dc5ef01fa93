using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Scheduling;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>Sends a reply with more items than one slice can encode.</summary>
internal sealed class LargeReply(ReadGate gate, TurnBudget turns, int maxBodyBytes)
{
    /// <summary>The work of encoding a key, a lease or an event, without its bytes.</summary>
    private const int ItemWork = 2;

    public bool IsNeededFor(in KvResult result) => result.HasContent && ItemWork * ItemsOf(result) > turns.SliceWork;

    /// <summary>Encodes a slice in each turn. If memory is short, it finishes at once, which frees the most.</summary>
    public async Task SendAsync(KvReply answer, RpcReply caller)
    {
        var share = turns.LongReads;
        // A result shares its leases and their keys with the store.
        var resultBytes = answer.Result.Leases is null ? KvEvent.ObjectsBytes * ItemsOf(answer.Result) : 0;
        using var scope = gate.Open(caller);
        if (caller.IsRead && scope.TryReserve(resultBytes) && caller.EnterReplyQueue() is { } front)
            await front;
        var encoder = new ReplyEncoder();
        foreach (var bytes in encoder.Steps(answer))
        {
            if (encoder.Body.Length > maxBodyBytes || caller.IsUnwanted)
                break;
            if (!share.HasBudget && scope.TryReserve(resultBytes + encoder.Capacity))
                await share.WaitAsync(caller.Connection);
            using var slice = share.BeginSlice();
            var work = ItemWork + Math.Min(WorkMeter.OfBytes(bytes), turns.SliceWork);
            turns.Add(work);
            if (!share.HasBudget)
                turns.HurriedWork += work;
        }

        if (encoder.Body.Length > maxBodyBytes)
            caller.Send(caller.TooLarge($"it has more than {maxBodyBytes} bytes"));
        else
            caller.Send(encoder.Body);
    }

    private static long ItemsOf(KvResult result) => result switch
    {
        { Page: { } page } => page.Items.Count,
        { Results: { } results } => results.Count + results.Sum(ItemsOf),
        { Leases: [var lease] } => lease.Keys.Count,
        { Leases: { } leases } => leases.Count,
        { Events: { } events } => events.Changes.Count,
        _ => 0,
    };
}
