using System.Runtime.CompilerServices;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using RaftKv.Client;

namespace RaftKv.Extensions;

/// <summary>Adds the keys of a RaftKv store to a program's configuration.</summary>
public static class RaftKvConfiguration
{
    // Not in the builder's properties: a ConfigurationManager loads all its sources again when those change.
    private static readonly ConditionalWeakTable<IConfigurationBuilder, OptionalWait> _waits = [];

    /// <summary>
    /// Adds the keys that begin with a prefix, and reloads them when they change. The prefix is cut off, and a slash
    /// separates sections like a colon: <c>config/shop/Logging/LogLevel/Default</c>. If several keys name the same
    /// setting, the one that was written last wins.
    /// </summary>
    /// <remarks>A server of that store must call <c>AddRaftKvServerConfiguration</c> instead.</remarks>
    /// <param name="builder">The configuration.</param>
    /// <param name="endpoints">Comma-separated addresses of servers: <c>10.0.0.1:7001,10.0.0.2:7001</c>.</param>
    /// <param name="prefix">The prefix, for example <c>config/shop/</c>.</param>
    /// <param name="optional">
    /// Whether the program starts without these keys if the store does not answer. They are added when it does.
    /// All optional prefixes share <see cref="SetRaftKvOptionalWait">one wait</see>.
    /// </param>
    /// <exception cref="ClerkException">The store does not answer, and the keys are not optional.</exception>
    public static IConfigurationBuilder AddRaftKv(
        this IConfigurationBuilder builder, string endpoints, string prefix, bool optional = false) =>
        builder.AddRaftKv(RaftKvClient.Options(endpoints), prefix, optional);

    /// <summary>
    /// Adds the keys that begin with a prefix, like the other overload. The program waits for them at most for
    /// <see cref="ClerkOptions.OperationTimeout"/>.
    /// </summary>
    public static IConfigurationBuilder AddRaftKv(
        this IConfigurationBuilder builder, ClerkOptions options, string prefix, bool optional = false)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.Validate();
        var shared = _waits.GetOrCreateValue(builder);
        return builder.Add(new Source(options, prefix, optional ? shared : null, shared.Log));
    }

    /// <summary>
    /// Sets how long all optional prefixes together wait for a store that does not answer. The default is
    /// <see cref="ClerkOptions.OperationTimeout"/>. Call this before you add them.
    /// </summary>
    /// <param name="builder">The configuration.</param>
    /// <param name="wait">The time. With zero, the program starts at once, and gets the keys a moment later.</param>
    /// <param name="logger">
    /// Hears of the wait, and of failed reloads. Without one, the lines go to the standard error until the host has
    /// created its Clerk, and then to the host's log.
    /// </param>
    /// <exception cref="ArgumentOutOfRangeException">The time is negative, and not infinite.</exception>
    public static IConfigurationBuilder SetRaftKvOptionalWait(
        this IConfigurationBuilder builder, TimeSpan wait, ILogger? logger = null)
    {
        if (wait != Timeout.InfiniteTimeSpan)
            ArgumentOutOfRangeException.ThrowIfLessThan(wait, TimeSpan.Zero);
        var shared = _waits.GetOrCreateValue(builder);
        shared.Limit = wait;
        shared.Log.Logger = logger;
        return builder;
    }

    private sealed class Source(ClerkOptions options, string prefix, OptionalWait? optional, SettingsLog log)
        : IConfigurationSource
    {
        public IConfigurationProvider Build(IConfigurationBuilder builder) =>
            new RaftKvConfigurationProvider(RaftKvClient.Connect(options), options, prefix, optional, log);
    }
}
