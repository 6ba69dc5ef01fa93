using System.Text;
using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.Checks;

namespace RaftKv.Sim.Clients;

/// <summary>Reads and writes keys, through every method that the Clerk has for that.</summary>
internal static class KeyOperations
{
    public static Task GetAsync(Job job)
    {
        var key = job.Draw.Key();
        return job.Draw.OneIn(2)
            ? job.CallAsync(
                KvRequest.Get(key), () => job.Clerk.GetAsync(key, job.Token),
                (value, result) => CallText.Of(value) == CallText.Of(result.Value))
            : job.CallAsync(
                KvRequest.Get(key), () => job.Clerk.GetStringAsync(key, job.Token),
                (text, result) => text == TextOf(result.Value));
    }

    /// <summary>Reads with options of its own. It gives up on named servers, which may have left the group.</summary>
    public static Task ReadAsync(Job job)
    {
        var (request, consistency) = (job.Draw.Read(), job.Draw.Any(Enum.GetValues<ReadConsistency>()));
        var options = new ReadOptions { Consistency = consistency };
        if (consistency != ReadConsistency.Log && job.Draw.OneIn(2))
        {
            options = options with { Servers = [job.Draw.Any([.. job.Client.Servers])] };
            job.AsksOneServer = true;
            job.Cancellation.CancelAfter(job.Draw.Time(2, 3));
        }

        return ReadAsync(job, request, options);
    }

    public static Task<KvResult> ReadAsync(Job job, KvRequest request, ReadOptions options) => job.CallAsync(
        request, () => job.Clerk.ReadAsync(request, options, job.Token),
        (answer, result) => answer == result && result.IsStale == (options.Consistency == ReadConsistency.Stale));

    /// <summary>Asks for the key with the users and their passwords.</summary>
    public static Task ReadUsersAsync(Job job) => job.ExecuteAsync(job.Draw.Any(
        KvRequest.Get(UserRules.Key), KvRequest.Scan(new KvScan { Prefix = "\0raftkv/" }),
        KvRequest.Transact(new KvTransaction([new KvCompare(UserRules.Key, null)], [], []))));

    /// <summary>Sends a request whose format depends on the releases of all members.</summary>
    public static Task DeleteAsEtcdAsync(Job job) =>
        job.ExecuteAsync(KvRequest.DeleteRange(KvScan.Of("t0")) with { IsOfEtcd = true });

    public static Task WriteAsync(Job job)
    {
        var (clerk, key, text) = (job.Clerk, job.Draw.Key(), job.Draw.Text());
        var (value, isText) = (Encoding.UTF8.GetBytes(text), job.Draw.OneIn(2));
        // A call with text must send the request with bytes, and the other way round.
        return job.Draw.OneIn(2)
            ? job.CallAsync(
                isText ? KvRequest.Put(key, value) : KvRequest.Put(key, text),
                () => isText ? clerk.PutAsync(key, text, job.Token) : clerk.PutAsync(key, value, job.Token),
                (revision, result) => revision == result.Revision)
            : job.CallAsync(
                isText ? KvRequest.Append(key, value) : KvRequest.Append(key, text),
                () => isText ? clerk.AppendAsync(key, text, job.Token) : clerk.AppendAsync(key, value, job.Token),
                (revision, result) => revision == result.Revision);
    }

    public static Task PutAsync(Job job) => job.ExecuteAsync(job.Draw.Put());

    public static Task DeleteAsync(Job job)
    {
        if (job.Draw.OneIn(2))
            return job.ExecuteAsync(job.Draw.Delete());
        var key = job.Draw.Key();
        return job.CallAsync(
            KvRequest.Delete(key), () => job.Clerk.DeleteAsync(key, job.Token),
            (deleted, result) => deleted == new DeleteResult(result.Succeeded, result.Revision));
    }

    public static Task SwapAsync(Job job)
    {
        var (key, text, isText) = (job.Draw.Key(), job.Draw.Text(), job.Draw.OneIn(2));
        var (expected, value) = (job.Draw.Expected(key), Encoding.UTF8.GetBytes(text));
        var isArray = text.Length % 2 == 0;
        return job.CallAsync(
            !isText ? KvRequest.CompareAndSwap(key, TextOf(expected), text)
                : isArray ? KvRequest.CompareAndSwap(key, expected?.ToArray(), value)
                : KvRequest.CompareAndSwap(key, expected, value),
            () => isText ? job.Clerk.CompareAndSwapAsync(key, TextOf(expected), text, job.Token)
                : isArray ? job.Clerk.CompareAndSwapAsync(key, expected?.ToArray(), value, job.Token)
                : job.Clerk.CompareAndSwapAsync(key, expected, value, job.Token),
            (swap, result) => (swap.Swapped, swap.GetString(), swap.Revision)
                == (result.Succeeded, TextOf(result.Value), result.Revision));
    }

    public static Task TransactAsync(Job job)
    {
        var transaction = job.Draw.Transaction(writes: true);
        return job.CallAsync(
            KvRequest.Transact(transaction), () => job.Clerk.TransactAsync(transaction, job.Token),
            (done, result) => done == new TransactionResult(result.Succeeded, result.Results!, result.Revision));
    }

    /// <summary>Writes many keys at one revision. With a lease, they also end at one.</summary>
    public static Task FillAsync(Job job, int keys)
    {
        var lease = job.Draw.OneIn(3) ? job.Draw.Lease() : 0;
        var shard = job.Store.OracleOf(job.Draw.Key());
        return job.ExecuteAsync(KvRequest.Transact(new KvTransaction(
            [],
            [
                .. Enumerable.Range(0, keys).Select(RequestDraws.KeyOf).Where(key => job.Store.OracleOf(key) == shard)
                    .Take(job.Store.Oracle.Limits[0].MaxTransactionOperations)
                    .Select(key => KvRequest.Put(key, "."u8.ToArray()) with { Lease = lease }),
            ],
            [])));
    }

    public static Task ScanAsync(Job job)
    {
        var prefix = job.Draw.Any("", "a/", "k");
        return job.Draw.OneIn(4)
            ? job.CallAsync(
                KvRequest.Scan(new KvScan { Prefix = prefix }), () => job.Clerk.ScanAsync(prefix, job.Token), IsPageOf)
            : ReadPagesAsync(job, job.Draw.Page(isPast: false), mostPages: 4);
    }

    public static Task ScanPastAsync(Job job) => ReadPagesAsync(job, job.Draw.Page(isPast: true), mostPages: 6);

    public static Task CompactAsync(Job job) => job.ExecuteAsync(KvRequest.Compact(job.Draw.Revision()));

    /// <summary>Reads a range page by page, sometimes all at the revision of the first one.</summary>
    public static async Task ReadPagesAsync(Job job, KvScan range, int mostPages)
    {
        var hasHistory = job.Store.OracleOf(range).Present.BeganAt > 0;
        var staysAtRevision = hasHistory && range.Revision == 0 && mostPages < int.MaxValue && job.Draw.OneIn(2);
        for (var pages = 0; pages < mostPages; pages++)
        {
            var page = await job.CallAsync(
                KvRequest.Scan(range), () => job.Clerk.ScanAsync(range, job.Token), IsPageOf);
            job.Require(
                page.Count == 0 || page.Count >= page.Items.Count, "a method does what it says",
                $"a page has {page.Items.Count} of {page.Count} keys");
            if (page.Next is not { } next)
                return;
            job.Client.Reach(page.Items.Count != range.Limit, Checks.Situation.PageCutShort);
            range = range with { From = next, Revision = staysAtRevision ? page.Revision : range.Revision };
        }
    }

    /// <summary>Calls the Clerk from outside its loop, as the threads of a program do.</summary>
    public static async Task CallFromElsewhereAsync(Job job)
    {
        var request = job.Draw.OneIn(2) ? job.Draw.Read() : job.Draw.Put();
        var called = new TaskCompletionSource<Task<KvResult>>(TaskCreationOptions.RunContinuationsAsynchronously);
        job.Announce($"from another thread: {CallText.Short(CallText.Of(request))}");
        job.Client.World.After(default, () => called.SetResult(job.Clerk.ExecuteAsync(request, job.Token).AsTask()));
        job.MayBeRejected = true;
        var result = await await called.Task;
        job.Require(result.Status == KvStatus.Ok, "a method does what it says", $"returns {result.Status}");
    }

    /// <summary>Sends what a server must reject, or passes what the Clerk itself must refuse.</summary>
    public static async Task MisuseAsync(Job job)
    {
        if (!job.Draw.OneIn(4))
        {
            await job.ExecuteAsync(job.Draw.Invalid());
            return;
        }

        var (clerk, get) = (job.Clerk, KvRequest.Get("a"));
        var (text, call) = job.Draw.Any<(string, Func<Task>)>(
            ("an empty key", () => clerk.ExecuteAsync(KvRequest.Get("")).AsTask()),
            ("a request of a session", () => clerk.ExecuteAsync(
                job.Draw.Any(KvRequest.OpenSession, KvRequest.KeepAlive, KvRequest.CloseSession)).AsTask()),
            ("a compaction in a transaction", () => clerk.ExecuteAsync(
                KvRequest.Transact(new([], [KvRequest.Compact(1)], []))).AsTask()),
            ("a write as a read", () => clerk.ReadAsync(KvRequest.Delete("a"), ReadOptions.Default).AsTask()),
            ("no servers", () => clerk.ReadAsync(get, new ReadOptions { Servers = [] }).AsTask()),
            ("a server that is no endpoint", () => clerk.GetStatusAsync("elsewhere").AsTask()),
            ("options without a server", () =>
                new Clerk(job.Client.Platform, job.Connection.Options with { Endpoints = [] }).DisposeAsync().AsTask()),
            ("followers that read through the log", () => clerk.ReadAsync(
                get, new ReadOptions { Consistency = ReadConsistency.Log, Servers = job.Client.Servers }).AsTask()));
        job.Announce($"pass {text}");
        try
        {
            await call();
            job.Require(false, "invalid requests are rejected", "throws no ArgumentException");
        }
        catch (ArgumentException refused)
        {
            job.Outcome = $": {refused.Message}";
        }
    }

    private static bool IsPageOf(ScanPage page, KvResult result) =>
        page == new ScanPage(result.Page!.Items, result.Page.Next, result.Revision)
        {
            Count = result.Page.Count,
            ShardRevisions = result.Page.ShardRevisions,
        };

    private static string? TextOf(ReadOnlyMemory<byte>? value) =>
        value is { } bytes ? Encoding.UTF8.GetString(bytes.Span) : null;
}
