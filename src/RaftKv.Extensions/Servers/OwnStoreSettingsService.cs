using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace RaftKv.Extensions;

/// <summary>Keeps <see cref="OwnStoreSettings"/> current with the host's Clerk.</summary>
internal sealed class OwnStoreSettingsService : IHostedService, IDisposable
{
    /// <summary>A store with a majority answers within a few elections.</summary>
    private const int TimeoutsToWait = 10;

    private readonly StoreRole _store;
    private readonly string _prefix;
    private readonly SettingsLog _log;
    private readonly SettingsWatch _watch;

    public OwnStoreSettingsService(OwnStoreSettings settings, string prefix, IServiceProvider services)
    {
        (_store, _prefix) = (StoreOf(services), prefix);
        _log = new SettingsLog { Logger = _store.Logging.CreateLogger(typeof(RaftKvConfiguration)) };
        _watch = new SettingsWatch(_store.Clerk, prefix, _log, settings.Show, settings.Notify);
        _store.Settings.Add(_watch);
    }

    /// <summary>
    /// Waits briefly, so that later services usually see the settings. It must not wait longer, because the other
    /// members may start only when this program has started.
    /// </summary>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        if (_store.Options.Start == ServerStart.RecoverWithDataLoss)
            return;
        _watch.Start(revision: 0);
        try
        {
            var wait = _store.Server.Replica.Raft.ElectionTimeout * TimeoutsToWait;
            await _watch.Loaded.WaitAsync(wait, cancellationToken).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            _log.Wait($"the program starts without the settings '{_prefix}', and is not ready until it has them");
        }
    }

    public Task StopAsync(CancellationToken cancellationToken)
    {
        Dispose();
        return Task.CompletedTask;
    }

    public void Dispose() => _watch.Dispose();

    /// <summary>The server of a class has keys, too. It counts if the program has no plain store.</summary>
    private static StoreRole StoreOf(IServiceProvider services)
    {
        StoreRole[] all = [.. ServerRegistration.HostsOf(services).Select(host => host.Role).OfType<StoreRole>()];
        // A test for the type of the role would link the reflection of classes into every native program.
        var plain = Array.Find(all, store => store.Server.KeyValue.Class is null);
        return all is [var only] ? only : plain ?? throw new InvalidOperationException(
            "AddRaftKvServerConfiguration reads the store of this program. Call AddRaftKvServer, too, or "
            + "AddReplicated for exactly one class.");
    }
}
