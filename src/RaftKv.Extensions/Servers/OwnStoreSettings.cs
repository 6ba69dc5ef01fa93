using Microsoft.Extensions.Configuration;

namespace RaftKv.Extensions;

/// <summary>
/// The settings from the store that the program hosts itself. They are empty until an
/// <see cref="OwnStoreSettingsService"/> has read them.
/// </summary>
internal sealed class OwnStoreSettings : ConfigurationProvider, IConfigurationSource
{
    /// <summary>A configuration builds all its sources again when one changes. The settings outlast that.</summary>
    public IConfigurationProvider Build(IConfigurationBuilder builder) => this;

    public void Show(Dictionary<string, string?> data) => Data = data;

    public void Notify() => OnReload();
}
