using Microsoft.Extensions.Configuration;
using RaftKv.Client;

namespace RaftKv.Extensions;

/// <summary>Reads the configuration from a store before the host exists, and again after each change.</summary>
internal sealed class RaftKvConfigurationProvider : ConfigurationProvider, IDisposable
{
    private const string OwnServerAdvice =
        "If this program is a server of that store, the server starts only after the configuration is built. Then call "
        + "builder.AddRaftKvServerConfiguration instead of Configuration.AddRaftKv.";

    private readonly Clerk _clerk;
    private readonly ClerkOptions _options;
    private readonly string _prefix;
    private readonly OptionalWait? _optional;
    private readonly SettingsWatch _watch;
    private bool _isWatching;

    public RaftKvConfigurationProvider(
        Clerk clerk, ClerkOptions options, string prefix, OptionalWait? optional, SettingsLog log)
    {
        (_clerk, _options, _prefix, _optional, Log) = (clerk, options, prefix, optional, log);
        _watch = new SettingsWatch(clerk, prefix, log, show: data => Data = data, notify: OnReload);
    }

    public SettingsLog Log { get; }

    public override void Load()
    {
        var revision = 0L;
        try
        {
            revision = _optional is not null && !_isWatching
                ? _optional.Read(() => _clerk.OnLoopAsync(_watch.ReadAsync), _prefix, _options)
                : _clerk.Block(_watch.ReadAsync);
        }
        catch (ClerkException) when (_optional is not null)
        {
            // The watch reads the keys as soon as the store answers.
        }
        catch (Exception failure) when (!_isWatching)
        {
            // Nobody else disposes a provider that cannot start.
            Dispose();
            if (failure is ClerkUnavailableException)
                throw new ClerkUnavailableException($"{failure.Message.TrimEnd('.')}. {OwnServerAdvice}");
            throw;
        }

        if (!_isWatching)
            _watch.Start(revision);
        _isWatching = true;
    }

    public void Dispose()
    {
        _watch.Dispose();
        _clerk.Dispose();
    }
}
