using System.Text;
using Microsoft.Extensions.Configuration;
using RaftKv.Client;
using RaftKv.KeyValue;

namespace RaftKv.Extensions;

/// <summary>Reads the configuration from the store, and again after each change.</summary>
internal sealed class RaftKvConfigurationProvider(Clerk clerk, string prefix, bool optional)
    : ConfigurationProvider, IDisposable
{
    private static readonly TimeSpan _pause = TimeSpan.FromSeconds(1);

    private readonly KvScan _range = new() { Prefix = prefix };
    private readonly CancellationTokenSource _stop = new();
    private readonly Lock _gate = new();
    private Task? _watch;
    private long _reads;
    private long _shownRead;

    public override void Load()
    {
        var revision = 0L;
        try
        {
            // Without the caller's synchronization context, which could wait for itself.
            revision = Task.Run(ReadAsync).GetAwaiter().GetResult();
        }
        catch (ClerkException) when (optional)
        {
            // The watch reads the keys as soon as the store answers.
        }
        catch when (_watch is null)
        {
            // Nobody else disposes a provider that cannot start.
            Dispose();
            throw;
        }

        _watch ??= Task.Run(() => WatchAsync(revision));
    }

    public void Dispose()
    {
        _stop.Cancel();
        Task.Run(async () =>
        {
            await clerk.DisposeAsync();
            await (_watch ?? Task.CompletedTask);
        }).GetAwaiter().GetResult();
    }

    /// <summary>Reads all keys.</summary>
    /// <returns>Their revision.</returns>
    private async Task<long> ReadAsync()
    {
        var read = Interlocked.Increment(ref _reads);
        var data = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase);
        for (var range = _range; ;)
        {
            var page = await clerk.ScanAsync(range, _stop.Token);
            foreach (var item in page.Items)
            {
                var name = Encoding.UTF8.GetString(item.Key.Bytes.Span[range.Prefix.Length..]).TrimStart('/');
                data[name.Replace("/", ConfigurationPath.KeyDelimiter, StringComparison.Ordinal)] =
                    Encoding.UTF8.GetString(item.Value.Span);
            }

            if (page.Next is null)
            {
                // A reload and the watch may read at the same time. The later one has seen every earlier change.
                lock (_gate)
                {
                    if (read > _shownRead)
                        (Data, _shownRead) = (data, read);
                }

                return page.Revision;
            }

            range = range with { From = page.Next, Revision = page.Revision };
        }
    }

    /// <param name="revision">The revision of the present data; 0: nothing has been read yet.</param>
    private async Task WatchAsync(long revision)
    {
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                if (revision != 0)
                    await clerk.WatchAsync(_range, revision + 1, _stop.Token).FirstAsync(_stop.Token);
                revision = await ReadAsync();
                OnReload();
            }
            catch (ClerkException)
            {
                // The store does not answer, or has forgotten the revision.
                revision = 0;
                await Task.Delay(_pause, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            catch (AggregateException)
            {
                // A listener has failed. The others know of the change.
            }
            catch (Exception end) when (end is OperationCanceledException or ObjectDisposedException)
            {
                return;
            }
        }
    }
}
