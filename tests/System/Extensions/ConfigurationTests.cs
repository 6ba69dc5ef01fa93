using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using RaftKv.Client;
using RaftKv.Extensions;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.SystemTests.Extensions;

/// <summary>The configuration provider, with a real node.</summary>
public sealed class ConfigurationTests(LocalNode node) : IClassFixture<LocalNode>
{
    [Fact]
    public async Task Keys_become_sections_and_are_reloaded_when_they_change()
    {
        await node.Clerk.PutAsync("config/shop/Logging/LogLevel/Default", "Debug");
        await node.Clerk.PutAsync("config/shop/Mail:From", "müller");
        await node.Clerk.PutAsync("config/shopping", "no");
        await node.Clerk.PutAsync("elsewhere", "no");
        var root = new ConfigurationBuilder()
            .AddInMemoryCollection([new("Mail:From", "default")])
            .AddRaftKv(node.Address, "config/shop/").Build();
        Assert.Equal("Debug", root["logging:loglevel:default"]);
        Assert.Equal("müller", root["Mail:From"]);
        Assert.Equal(["Logging", "Mail"], root.GetChildren().Select(section => section.Key));

        var changed = NextReload(root);
        await node.Clerk.PutAsync("elsewhere", "still not");
        await node.Clerk.PutAsync("config/shop/Mail:From", "meier");
        await changed;
        Assert.Equal("meier", root["Mail:From"]);

        changed = NextReload(root);
        // A listener that fails must not end the watch.
        root.GetReloadToken().RegisterChangeCallback(_ => throw new InvalidOperationException(), null);
        await node.Clerk.PutAsync("config/shop/Mail:From", "schulz");
        await changed;
        changed = NextReload(root);
        await node.Clerk.DeleteAsync("config/shop/Mail:From");
        await changed;
        Assert.Equal("default", root["Mail:From"]);
        root.Reload();
        Assert.Equal("Debug", root["Logging:LogLevel:Default"]);
        ((IDisposable)root).Dispose();
    }

    [Fact]
    public async Task A_reload_reads_the_store_and_a_prefix_needs_no_slash()
    {
        await node.Clerk.PutAsync("reload/Mail/From", "stored");
        var root = new ConfigurationBuilder().AddRaftKv(node.Address, "reload").Build();
        Assert.Equal("stored", root["Mail:From"]);
        root["Mail:From"] = "in memory";
        root.Reload();
        Assert.Equal("stored", root["Mail:From"]);
        ((IDisposable)root).Dispose();
    }

    [Fact]
    public async Task More_keys_than_fit_into_one_answer_are_read()
    {
        await Task.WhenAll(Enumerable.Range(0, 1500).Select(i => node.Clerk.PutAsync($"many/{i}", "x").AsTask()));
        var root = new ConfigurationBuilder().AddRaftKv(node.Address, "many/").Build();
        Assert.Equal(1500, root.GetChildren().Count());
        ((IDisposable)root).Dispose();
    }

    [Fact]
    public async Task Without_a_store_only_an_optional_configuration_starts()
    {
        await node.Clerk.PutAsync("late/a", "1");
        await node.StopAsync();
        var options = RaftKvClient.Options(node.Address) with { OperationTimeout = TimeSpan.FromSeconds(1) };
        var failure = Assert.Throws<ClerkUnavailableException>(
            () => new ConfigurationBuilder().AddRaftKv(options, "late/").Build());
        Assert.Contains(
            $"'late/*' could not be sent to any server: {node.Address}", failure.Message, StringComparison.Ordinal);

        var root = new ConfigurationBuilder().AddRaftKv(options, "late/", optional: true).Build();
        Assert.Null(root["a"]);
        var loaded = NextReload(root);
        node.Start();
        await loaded;
        Assert.Equal("1", root["a"]);

        // The watch also goes on after a restart.
        await node.StopAsync();
        node.Start();
        await node.Clerk.PutAsync("late/a", "2");
        await Eventually.HoldsAsync("the new value", () => Task.FromResult(root["a"] == "2"));
        ((IDisposable)root).Dispose();
    }

    [Fact]
    public void Optional_prefixes_share_one_wait()
    {
        var log = new FakeLogger();
        var nobody = RaftKvClient.Options($"127.0.0.1:{LoopbackPorts.First(1)}") with
        {
            AttemptTimeout = TimeSpan.FromMilliseconds(50),
        };
        using var configuration = new ConfigurationManager();

        configuration.SetRaftKvOptionalWait(TimeSpan.FromMilliseconds(500), log)
            .AddRaftKv(nobody, "a/", optional: true).AddRaftKv(nobody, "b/", optional: true);

        Assert.Collection(
            log.Lines,
            line => Assert.Contains("waits up to 500 ms for the settings 'a/'", line),
            line => Assert.Contains("starts without the settings 'a/'", line),
            line => Assert.Contains("starts without the settings 'b/'", line));
    }

    [Theory]
    [InlineData(20)]
    [InlineData(1)]
    public async Task The_keys_follow_a_store_that_was_founded_again(int earlierWrites)
    {
        await node.FoundAgainAsync();
        for (var i = 0; i < earlierWrites; i++)
            await node.Clerk.PutAsync("again/Color", "old");
        var root = new ConfigurationBuilder().AddRaftKv(node.Address, "again/").Build();
        using var owner = (IDisposable)root;

        // The new store reaches or passes the old revision in one case, and stays behind it in the other.
        await node.FoundAgainAsync();
        await node.Clerk.PutAsync("again/Color", "new");
        await node.Clerk.PutAsync("elsewhere", "later");

        await Eventually.HoldsAsync("the new value", () => root["Color"] == "new");
    }

    [Fact]
    public async Task The_newest_spelling_of_a_setting_wins()
    {
        using var settings = new ConfigurationManager();
        settings.AddRaftKv(node.Address, "spelt/");
        foreach (var spelling in (string[])["banner/text", "Banner:Text", "Banner/Text", "banner/text"])
        {
            var changed = NextReload(settings);
            await node.Clerk.PutAsync($"spelt/{spelling}", spelling);
            await changed;
            Assert.Equal(spelling, settings["Banner:Text"]);
        }
    }

    [Fact]
    public async Task The_log_of_the_host_tells_when_reloading_stops_and_when_it_works_again()
    {
        var log = new FakeLogger();
        var clock = new FakeTimeProvider();
        // The first read must need no retry, because the clock stands still.
        await node.Clerk.PutAsync("logged/a", "1");
        using var settings = new ConfigurationManager();
        settings.AddRaftKv(RaftKvClient.Options(node.Address) with { Time = clock }, "logged/");
        using var services = new ServiceCollection().AddSingleton<IConfiguration>(settings)
            .AddSingleton<ILoggerFactory>(log).AddRaftKv(node.Address).BuildServiceProvider();
        _ = services.GetRequiredService<Clerk>();

        await node.StopAsync();
        await LogsAsync("cannot reload the settings 'logged/'", step: TimeSpan.FromSeconds(10));
        node.Start();
        await LogsAsync("the settings 'logged/' reload again", step: TimeSpan.FromMilliseconds(10));
        Assert.Equal(2, log.Lines.Count);

        Task LogsAsync(string text, TimeSpan step) => Eventually.HoldsAsync(text, () =>
        {
            clock.Advance(step);
            return log.Lines.Exists(line => line.StartsWith(text, StringComparison.Ordinal));
        });
    }

    [Fact]
    public async Task Settings_in_all_shards_warn_once_and_reload_only_after_a_change()
    {
        var sharded = new LocalNode { Configure = options => (options.Shards, options.EtcdPort) = (2, 0) };
        await sharded.InitializeAsync();
        try
        {
            var log = new FakeLogger();
            var root = new ConfigurationBuilder().SetRaftKvOptionalWait(TimeSpan.FromMinutes(3), log)
                .AddRaftKv(sharded.Address, "config/").Build();
            using var owner = (IDisposable)root;
            var reloaded = NextReload(root);
            await Task.WhenAny(reloaded, Eventually.HoldsAsync("the warning", () => log.Lines.Count > 0));
            await sharded.Clerk.PutAsync("elsewhere", "1");
            Assert.False(reloaded.IsCompleted);

            await sharded.Clerk.PutAsync("config/a", "1");

            await reloaded;
            Assert.Equal("1", root["a"]);
            Assert.Contains("the settings 'config/' are in all shards", Assert.Single(log.Lines));
        }
        finally
        {
            await sharded.DisposeAsync();
        }
    }

    private static Task NextReload(IConfigurationRoot root)
    {
        var reloaded = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        root.GetReloadToken().RegisterChangeCallback(_ => reloaded.TrySetResult(), null);
        return reloaded.Task.WaitAsync(TimeSpan.FromSeconds(60));
    }
}
