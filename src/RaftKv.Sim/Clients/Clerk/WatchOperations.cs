using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Sim.Checks;

namespace RaftKv.Sim.Clients;

/// <summary>Watches ranges, one step at a time or as a stream.</summary>
/// <param name="deadlines">Says what is late.</param>
internal sealed class WatchOperations(Deadlines deadlines)
{
    private const string InTime = WaitingRequests.InTime;
    private const string Once = "a watch reports every change once";

    public async Task PollAsync(Job job)
    {
        var range = DrawRange(job);
        var from = job.Draw.Revision() + job.Draw.Any(0, 1);
        var wait = job.Draw.OneIn(4) ? default : job.Draw.Time(0, 5);
        var events = await job.CallAsync(
            KvRequest.Watch(range, from, wait), () => job.Clerk.ReadEventsAsync(range, from, wait, job.Token),
            (answer, result) => answer == result.Events);
        var oracle = job.Store.OracleOf(range);
        var (first, at) = oracle.Changes(range, from).FirstOrDefault();
        var isLate = first is not null && deadlines.IsLate(oracle, at > job.Began ? at : job.Began);
        if (isLate || deadlines.IsLate(oracle, job.Began, wait))
            job.Require(false, InTime, $"a watch of {CallText.Of(range)} from revision {from} gets "
                + $"{events.Changes.Count} changes after {World.Seconds.Duration(job.Now - job.Began)}");
    }

    /// <summary>Watches for some time, and then until it has all changes up to that moment.</summary>
    public async Task StreamAsync(Job job)
    {
        var range = DrawRange(job);
        var (from, oracle) = (job.Draw.OneIn(2) ? 0 : job.Draw.Revision(), job.Store.OracleOf(range));
        var (due, pauses) = (new Queue<(KvEvent Event, TimeSpan At)>(), job.Draw.Any(0, 0, 2));
        var (next, last, seen, asked) = (from, long.MaxValue, 0L, job.Now);
        job.Announce($"follow {CallText.Of(range)} from revision {from}");
        await using var stream = job.Clerk.WatchAsync(range, from, job.Token).GetAsyncEnumerator(job.Token);
        job.Connection.Calls.Last = null;
        var moved = stream.MoveNextAsync();
        var first = job.Connection.Calls.Last;
        var duration = job.Draw.Time(1, 10);
        using var timer = job.Client.Platform.Time.CreateTimer(
            _ => StopAt(Math.Min(last, oracle.Present.Revision)), null, duration, period: duration);
        try
        {
            for (; await moved; moved = stream.MoveNextAsync())
            {
                Collect();
                var told = CallText.Of(stream.Current);
                var committed = due.TryDequeue(out var change) ? CallText.Of(change.Event) : "no further change";
                if (told != committed)
                    job.Require(false, Once, $"gets {CallText.Difference(told, committed)}");
                if (deadlines.IsLate(oracle, change.At > asked ? change.At : asked))
                    job.Require(false, InTime, $"gets {told} after {World.Seconds.Duration(job.Now - change.At)}");
                if (pauses-- > 0)
                    await job.WaitAsync(job.Draw.Time(0, 3), job.Token);
                (seen, asked) = (stream.Current.Revision, job.Now);
                StopAt(last);
            }

            job.Require(false, Once, "ends by itself");
        }
        catch (KvRejectedException rejected)
        {
            Collect();
            job.MayBeRejected = rejected.Refusal?.Reason == KvReason.Compacted
                ? oracle.Present.Oldest > Math.Max(seen + 1, from)
                : job.Store.ShardOf(KvRequest.Watch(range, 1, default)) is null
                    || !RequestRules.IsValid(KvRequest.Watch(range, 1, default), oracle.Limits[0]);
            throw;
        }

        // A watch from 0 begins after the revision that its first request reads.
        void Collect()
        {
            if (next == 0 && first is { Result.Status: KvStatus.Ok })
                next = first.Result.Revision + 1;
            if (next == 0 || next > oracle.Present.Revision)
                return;
            foreach (var change in oracle.Changes(range, next))
                due.Enqueue(change);
            next = oracle.Present.Revision + 1;
        }

        void StopAt(long revision)
        {
            last = revision;
            Collect();
            // A recovery may have lost the changes that are due.
            var isDue = !oracle.IsRetired && due.TryPeek(out var change) && change.Event.Revision <= last;
            if (last < long.MaxValue && !isDue)
                job.Cancellation.Cancel();
        }
    }

    /// <summary>The limit and the revision of the range must have no effect.</summary>
    private static KvScan DrawRange(Job job) =>
        job.Draw.OneIn(8) ? job.Draw.Range() with { Limit = 1, Revision = 1 } : job.Draw.Range();
}
