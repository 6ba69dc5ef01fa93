using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using RaftKv.Client;
using RaftKv.DistributedLock;
using RaftKv.Extensions;
using RaftKv.Node.Commands;
using RaftKv.Node.Startup;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.SystemTests.Extensions;

/// <summary>One program runs before and after the steps of docs/operate/shard-conversion.md, on real nodes.</summary>
[Collection(nameof(RealProcesses))]
public sealed class ConversionTests
{
    private static readonly TimeSpan _patience = TimeSpan.FromMinutes(3);
    private static readonly TimeSpan _life = TimeSpan.FromHours(1);

    [Fact]
    public async Task A_program_with_a_lock_an_election_the_cache_and_settings_needs_no_change()
    {
        using var plain = new LoopbackCluster(1);
        using var sharded = new LoopbackCluster(3);
        await StartAsync(plain, "init");
        var before = await RunProgramAsync(plain, "first");

        var backup = Path.Combine(plain.Directory, "plain.backup");
        var converted = Path.Combine(plain.Directory, "sharded.backup");
        await SucceedAsync("snapshot", "save", backup, "--endpoints", EndpointsOf(plain), "--timeout", "180");
        plain.Members[0].Kill();
        await SucceedAsync("snapshot", "convert", backup, converted, "--shards", "4");
        await StartAsync(sharded, "snapshot", "restore", converted, "--copies", "2");
        var after = await RunProgramAsync(sharded, "second");

        Assert.All(before.Found, Assert.Null);
        Assert.All(after.Found, found => Assert.Equal("first", found));
        Assert.True(after.Tokens.Min() > before.Tokens.Max());
        string[] client = ["client", "--endpoints", EndpointsOf(sharded), "--timeout", "180"];
        var lease = await SucceedAsync([.. client, "lease", "grant", "600", "--for", "code"]);
        await SucceedAsync([.. client, "put", "code", "1234", "--lease", lease]);
        Assert.EndsWith("code", await SucceedAsync([.. client, "lease", "show", lease]), StringComparison.Ordinal);
    }

    /// <returns>The values of the previous run, and the fencing tokens of this one.</returns>
    private static async Task<(string?[] Found, long[] Tokens)> RunProgramAsync(LoopbackCluster store, string run)
    {
        var options = RaftKvClient.Options(EndpointsOf(store)) with
        {
            AttemptTimeout = TimeSpan.FromSeconds(20),
            OperationTimeout = _patience,
        };
        using var settings = new ConfigurationManager();
        settings.AddRaftKv(options, "config/{shop}/");
        await using var services = new ServiceCollection().AddRaftKv(options).AddRaftKvCache().BuildServiceProvider();
        var clerk = services.GetRequiredService<Clerk>();
        var cache = services.GetRequiredService<IDistributedCache>();
        string?[] found = [settings["Run"], await cache.GetStringAsync("sliding"), await cache.GetStringAsync("fixed")];

        await clerk.PutAsync("config/{shop}/Run", run);
        await Eventually.HoldsAsync("the setting is reloaded", () => settings["Run"] == run);
        await cache.SetStringAsync("sliding", run, new DistributedCacheEntryOptions().SetSlidingExpiration(_life));
        await cache.SetStringAsync("fixed", run, new DistributedCacheEntryOptions().SetAbsoluteExpiration(_life));
        Assert.Equal(run, await cache.GetStringAsync("sliding"));
        var entries = (await clerk.ScanAsync("cache/")).Items;
        Assert.Equal([false, true], entries.Select(entry => long.IsOddInteger(entry.Lease)));
        long[] tokens = [await LockAsync(clerk), await ElectAsync(clerk)];
        // The leases of the locks and of the replaced entries are revoked.
        await Eventually.EqualsAsync(entries.Count, async () => (await clerk.GetLeasesAsync()).Count);
        return (found, tokens);
    }

    private static async Task<long> LockAsync(Clerk clerk)
    {
        var invoices = new RaftKvLockProvider(clerk, time: _patience).CreateLock("invoices");
        await using var held = await invoices.AcquireAsync(_patience);
        Assert.Null(await invoices.TryAcquireAsync());
        return held.FencingToken();
    }

    private static async Task<long> ElectAsync(Clerk clerk)
    {
        using var first = new Candidate(clerk);
        using var second = new Candidate(clerk);
        await first.StartAsync(CancellationToken.None);
        var token = await first.Elected.Task.WaitAsync(_patience);
        await second.StartAsync(CancellationToken.None);
        await Eventually.EqualsAsync(2, async () => (await clerk.ScanAsync("")).Items.Count(
            item => $"{item.Key}".Contains("scheduler/", StringComparison.Ordinal)));
        Assert.False(second.Elected.Task.IsCompleted);
        await first.StopAsync(CancellationToken.None);
        Assert.True(await second.Elected.Task.WaitAsync(_patience) > token);
        await second.StopAsync(CancellationToken.None);
        return token;
    }

    private static string EndpointsOf(LoopbackCluster store) =>
        string.Join(',', store.Members.Select(member => member.PeerAddress));

    private static async Task StartAsync(LoopbackCluster store, params string[] preparation)
    {
        foreach (var member in store.Members)
        {
            var flags = member.NodeFlags(store.Members);
            await SucceedAsync([.. preparation, .. flags]);
            member.Start([.. NodeProcess.Program, "serve", "--election-timeout-ms", "1000", .. flags]);
        }
    }

    private static async Task<string> SucceedAsync(params string[] arguments)
    {
        using var output = new StringWriter();
        using var error = new StringWriter();
        Assert.True(await NodeCommandLine.RunAsync(arguments, output, error) == ExitCode.Good, $"{output}{error}");
        return output.ToString().Trim();
    }

    private sealed class Candidate(Clerk clerk) : SingleInstanceService(clerk, "scheduler", _patience)
    {
        public TaskCompletionSource<long> Elected { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        protected override Task ExecuteAsync(ClerkLock held, CancellationToken stoppingToken)
        {
            Elected.TrySetResult(held.Token);
            return Task.Delay(Timeout.Infinite, stoppingToken);
        }
    }
}
