using RaftKv.KeyValue;
using RaftKv.Rpc;

namespace RaftKv.Server;

/// <summary>
/// Answers the watches of Clerks. Each is a long poll: it reads the changes in its range from the history, and waits if
/// there are none yet. The etcd API has its own streams, which share only <see cref="WaitingWatches"/> with these.
/// </summary>
/// <param name="machine">The store.</param>
/// <param name="gate">Admits each slice.</param>
/// <param name="waiting">Holds the watches that have read everything.</param>
/// <param name="gaps">Keeps watching a quiet range between two polls.</param>
/// <param name="settings">Has the size of a page.</param>
/// <param name="time">The node's clock.</param>
/// <param name="maxBodyBytes">The largest reply.</param>
internal sealed class KvWatcher(
    KvStateMachine machine, ReadGate gate, WaitingWatches waiting, PollGaps gaps, LiveSettings settings,
    TimeProvider time, int maxBodyBytes)
{
    /// <summary>Answers a valid watch when there are changes, or when its time is over.</summary>
    public async ValueTask<KvReply> WatchAsync(KvRequest request, RpcReply? client)
    {
        var deadline = Deadline.After(time, request.Time);
        var disconnected = client?.BeginLongPoll() ?? CancellationToken.None;
        var start = gaps.StartOf(request.Range!, request.Revision);
        using var reader = new KvEventReader(machine, request.Range!, start, KvPrevious.BeforeChange);
        using var scope = gate.Open(client);
        var page = new EventPage(machine, reader, scope, settings, maxBodyBytes);
        while (true)
        {
            // A restore would hold the next slice up for long.
            var isReady = gate.KeepsWaiters && await scope.TryLoadAsync(disconnected)
                && await scope.NextSliceAsync(machine.Turns.Watches);
            if (disconnected.IsCancellationRequested)
                return KvReader.Disconnected;
            if (!isReady || !gate.KeepsWaiters)
                return SendElsewhere(page, scope.Cold.IsWaiting ? gate.GiveUpOnDisk() : gate.SendElsewhere());
            if (page.ReadSlice() is { } reply)
                return reply;
            // A revision of several slices waits for the connection's other long replies, and holds nothing meanwhile.
            if (reader.IsWithinLongRevision && client?.EnterReplyQueue() is { } front)
            {
                page.Rewind();
                await front;
            }

            if (reader.Next <= machine.Revision)
                continue;
            if (time.GetTimestamp() >= deadline)
            {
                gaps.Begin(request.Range!, reader.Next);
                return page.ToReply();
            }

            reader.SkipTo(await waiting.WaitAsync(request.Range!, reader.Next, deadline, disconnected));
        }
    }

    /// <summary>
    /// Refers a watch, with the revision up to which it has no changes. It goes on from there, because the next server
    /// may have compacted the earlier ones.
    /// </summary>
    private static KvReply SendElsewhere(EventPage page, KvReply referral) =>
        referral with { Result = referral.Result with { Revision = page.QuietThrough } };
}
