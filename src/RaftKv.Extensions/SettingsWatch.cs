using System.Text;
using Microsoft.Extensions.Configuration;
using RaftKv.Client;
using RaftKv.KeyValue;

namespace RaftKv.Extensions;

/// <summary>Reads the settings with one prefix from a store, and again after each change.</summary>
/// <param name="clerk">The client of the store. Its owner disposes it.</param>
/// <param name="prefix">The beginning of the keys.</param>
/// <param name="log">Hears of failed reloads.</param>
/// <param name="show">Gets the settings after each read.</param>
/// <param name="notify">Tells the program's listeners of a change.</param>
internal sealed class SettingsWatch(
    Clerk clerk, string prefix, SettingsLog log, Action<Dictionary<string, string?>> show, Action notify) : IDisposable
{
    /// <summary>Stands for the revision of keys from several shards, which have none in common.</summary>
    private const long NoCommonRevision = -1;

    private static readonly TimeSpan _pause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _pollInterval = TimeSpan.FromSeconds(5);

    private readonly KvScan _range = new() { Prefix = prefix };
    private readonly CancellationTokenSource _stop = new();
    private readonly Lock _gate = new();
    private readonly TaskCompletionSource _loaded = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long _reads;
    private long _shownRead;
    private List<KvItem> _shown = [];
    private bool _hasWarnedOfShards;

    public string Prefix => prefix;

    /// <summary>Completes when the watch has first read the settings, and has told the listeners.</summary>
    public Task Loaded => _loaded.Task;

    private bool SpansShards => clerk.HasShards && ShardKeys.AnchorOf(_range) is null;

    /// <summary>Begins to watch.</summary>
    /// <param name="revision">The revision of the present data; 0: nothing has been read yet.</param>
    public void Start(long revision)
    {
        // The watch outlives its caller, so it must not inherit the caller's trace.
        using (ExecutionContext.SuppressFlow())
            _ = Task.Run(() => WatchAsync(revision));
    }

    /// <summary>Does not wait for the watch, because the caller may be one of its listeners.</summary>
    public void Dispose() => _stop.Cancel();

    /// <summary>Reads all keys, and shows them to the program.</summary>
    /// <returns>Their revision.</returns>
    public async Task<long> ReadAsync()
    {
        var read = Interlocked.Increment(ref _reads);
        var (items, revision) = await ScanAsync();
        var data = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase);
        foreach (var item in items)
        {
            var name = Encoding.UTF8.GetString(item.Key.Bytes.Span[_range.Prefix.Length..]).TrimStart('/');
            data[name.Replace("/", ConfigurationPath.KeyDelimiter, StringComparison.Ordinal)] =
                Encoding.UTF8.GetString(item.Value.Span);
        }

        // A reload and the watch may read at the same time. The later one has seen every earlier change.
        lock (_gate)
        {
            if (read > _shownRead)
            {
                (_shown, _shownRead) = (items, read);
                show(data);
            }
        }

        return revision;
    }

    private static bool AreEqual(KvItem one, KvItem other) =>
        one.Key == other.Key && one.Value.Span.SequenceEqual(other.Value.Span);

    /// <summary>Reads the keys, oldest first, so that the newest spelling of a setting wins.</summary>
    private async Task<(List<KvItem> Items, long Revision)> ScanAsync()
    {
        var items = new List<KvItem>();
        for (var range = _range; ;)
        {
            var page = await clerk.ScanAsync(range, _stop.Token);
            items.AddRange(page.Items);
            if (page.RestOf(range) is not { } rest)
                return ([.. items.OrderBy(item => item.ModRevision)], SpansShards ? NoCommonRevision : page.Revision);
            range = rest;
        }
    }

    /// <summary>Completes when the store has other keys or values than at a revision.</summary>
    private async Task AwaitChangeAsync(long revision)
    {
        while (true)
        {
            var retries = clerk.Retries;
            var result = await clerk.ExecuteAsync(KvRequest.Watch(_range, revision + 1, Clerk.WatchTurn), _stop.Token);
            if (result.Events!.Changes.Count > 0)
                return;
            if (result.Revision >= revision && clerk.Retries == retries)
            {
                revision = result.Events.Revision;
                continue;
            }

            // The store may have been restored or founded again. Its revisions then say nothing about our keys.
            (var items, revision) = await ScanAsync();
            if (revision == NoCommonRevision || !AreShown(items))
                return;
        }
    }

    /// <summary>Completes when keys that cannot be watched have changed, or can be watched again.</summary>
    private async Task PollForChangeAsync()
    {
        if (!_hasWarnedOfShards)
        {
            log.Reload(
                $"the settings '{prefix}' are in all shards, so they are read every {_pollInterval.Seconds} s, and "
                + "only while all shards answer. To have them watched, use a prefix with text in braces, such as "
                + "'{config}/'");
        }

        _hasWarnedOfShards = true;
        while (SpansShards)
        {
            await Task.Delay(_pollInterval, _stop.Token);
            var (items, _) = await ScanAsync();
            if (!AreShown(items))
                return;
        }
    }

    private bool AreShown(List<KvItem> items) => items.SequenceEqual(_shown, EqualityComparer<KvItem>.Create(AreEqual));

    private async Task WatchAsync(long revision)
    {
        var isFailing = false;
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                if (revision == NoCommonRevision)
                    await PollForChangeAsync();
                else if (revision != 0)
                    await AwaitChangeAsync(revision);
                revision = await ReadAsync();
                if (isFailing)
                    log.Reload($"the settings '{prefix}' reload again");
                isFailing = false;
                TellListeners();
                _loaded.TrySetResult();
            }
            catch (Exception) when (_stop.IsCancellationRequested)
            {
                return;
            }
            catch (Exception failure)
            {
                // A store that has only forgotten the revision answers the next read.
                if (!isFailing && failure is not KvRejectedException { Refusal.Reason: KvReason.Compacted })
                {
                    isFailing = true;
                    log.Reload($"cannot reload the settings '{prefix}', and keeps trying: {failure.Message}");
                }

                revision = 0;
                await Task.Delay(_pause, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    private void TellListeners()
    {
        _stop.Token.ThrowIfCancellationRequested();
        try
        {
            notify();
        }
        catch (AggregateException failure) when (!_stop.IsCancellationRequested)
        {
            // The other listeners know of the change.
            log.Reload($"a listener has failed after a change of the settings '{prefix}': {failure.Flatten().Message}");
        }
    }
}
