using System.IO.Hashing;
using System.Text;
using RaftKv.KeyValue;

namespace RaftKv.Client;

/// <summary>
/// Reads the queue of one lock or election, for the Clerk and for the etcd API. Each caller has a key below the name,
/// on its lease. The key that was created first has the lock. etcd's client libraries use the same keys.
/// </summary>
/// <param name="name">The name of the lock.</param>
/// <param name="execute">Executes a read.</param>
internal sealed class LockQueueKeys(KvKey name, Func<KvRequest, ValueTask<KvResult>> execute)
{
    /// <summary>
    /// Whether every key below the name is queued, as in etcd. Otherwise ordinary keys and the keys of locks with
    /// longer names do not count.
    /// </summary>
    public bool CountsEveryKey { get; init; }

    /// <summary>Waits without polling until one of some keys may have changed after a revision.</summary>
    public Func<KvKey[], long, Task>? WaitForChange { get; init; }

    /// <summary>Finds a caller's position with a read that others share.</summary>
    public Func<Ticket, Task<Position>>? ReadShared { get; init; }

    /// <summary>All keys below the name.</summary>
    public KvScan Range { get; } = new() { Prefix = new KvKey([.. name.Span, (byte)'/']) };

    /// <summary>The key of the owner of a lease.</summary>
    public static KvKey KeyOf(KvKey name, long lease) =>
        new([.. name.Span, .. Encoding.UTF8.GetBytes(lease < 0 ? $"/-{-(Int128)lease:x}" : $"/{lease:x}")]);

    /// <summary>
    /// The name of a lock's queue in a store with shards. A derived tag comes first, because only the first brace of a
    /// key counts. Never change this rule: two releases would each give the lock to an owner.
    /// </summary>
    public static KvKey Tagged(KvKey name)
    {
        // A longer name may fit into a key of 1 KiB with its lease, but not with a tag, too.
        const int LongestKeptName = 997;
        if (!ShardMap.TagOf(name).IsEmpty)
            return new KvKey(name.Span);
        var hash = unchecked((uint)XxHash3.HashToUInt64(name.Span));
        KvKey tag = "{" + $"{hash:x8}" + "}";
        var rest = name.Length <= LongestKeptName ? name : (KvKey)Convert.ToHexString(XxHash128.Hash(name.Span));
        return new KvKey([.. tag.Span, .. rest.Span]);
    }

    /// <summary>Reads the queue at one revision.</summary>
    /// <param name="own">The caller's key, if it has one.</param>
    /// <param name="token">The revision that has created that key.</param>
    public async Task<Position> ReadAsync(KvKey? own = null, long token = 0)
    {
        var ticket = new Ticket(own, token);
        return ReadShared is { } read ? await read(ticket) : (await ReadForAsync([ticket])).Of(ticket);
    }

    /// <summary>Reads the queue at one revision, for several callers.</summary>
    public async Task<QueuePositions> ReadForAsync(IReadOnlyList<Ticket> tickets)
    {
        var range = Range;
        var positions = new QueuePositions(tickets);
        while (true)
        {
            if (await UnlessCompactedAsync(KvRequest.Scan(range)) is not { Page: { } page } result)
            {
                range = Range;
                positions = new QueuePositions(tickets);
                continue;
            }

            foreach (var item in page.Items.Where(item => CountsEveryKey || item.Key == KeyOf(name, item.Lease)))
                positions.Add(item);
            var revision = range.Revision > 0 ? range.Revision : result.Revision;
            if (page.Next is null)
            {
                positions.Complete(revision);
                return positions;
            }

            range = range with { From = page.Next, Revision = revision };
        }
    }

    /// <summary>Waits until a key is the first one, or is gone, or the caller has no more time.</summary>
    /// <param name="own">The caller's key.</param>
    /// <param name="token">The revision that has created it.</param>
    /// <param name="timeLeft">How much longer the caller waits.</param>
    public async Task<Position> WaitAsync(KvKey own, long token, Func<TimeSpan> timeLeft)
    {
        while (true)
        {
            var position = await ReadAsync(own, token);
            if (!position.IsQueued || position.Before is not { } before || timeLeft() == TimeSpan.Zero)
                return position;
            if (WaitForChange is { } wait)
                await wait([before.Key, own], position.Revision);
            else
                await PollAsync(before.Key, own, position.Revision, timeLeft);
        }
    }

    /// <summary>Waits a limited time for changes in a part of the queue.</summary>
    /// <returns><see langword="null"/> if a compaction has removed some. The caller must then read again.</returns>
    private async Task<KvEvents?> ReadEventsAsync(KvScan part, long revision, TimeSpan wait) =>
        (await UnlessCompactedAsync(KvRequest.Watch(part, revision, wait < Clerk.WatchTurn ? wait : Clerk.WatchTurn)))
        ?.Events;

    /// <summary>Waits for a change of two keys. Reading the whole queue instead would cost n² for n callers.</summary>
    private async Task PollAsync(KvKey before, KvKey own, long revision, Func<TimeSpan> timeLeft)
    {
        var next = revision + 1;
        while (timeLeft() is var left && left > TimeSpan.Zero)
        {
            if (await ReadEventsAsync(KvScan.Of(before), next, left) is not { Changes.Count: 0 } quiet)
                return;
            next = quiet.Revision + 1;
            var read = await execute(KvRequest.Scan(KvScan.Of(own)));
            if (read.Page!.Items is not [var item] || item.ModRevision > revision)
                return;
        }
    }

    private async Task<KvResult?> UnlessCompactedAsync(KvRequest request)
    {
        try
        {
            return await execute(request);
        }
        catch (KvRejectedException refused) when (refused.Refusal?.Reason == KvReason.Compacted)
        {
            return null;
        }
    }

    /// <summary>A caller's key, if it has one, and the revision that has created it.</summary>
    public readonly record struct Ticket(KvKey? Own, long Token);

    /// <summary>A caller's view of the queue.</summary>
    public readonly struct Position(KvItem? first, KvItem? before, bool isQueued, long revision)
    {
        /// <summary>The key that has the lock.</summary>
        public KvItem? First => first;

        /// <summary>The key right before the caller's, without its value.</summary>
        public KvItem? Before => before;

        /// <summary>Whether the caller's key exists.</summary>
        public bool IsQueued => isQueued;

        /// <summary>The revision at which this is so.</summary>
        public long Revision => revision;
    }
}
