using RaftKv.Client;
using RaftKv.Node.Commands;
using RaftKv.Node.Startup;
using Xunit;

namespace RaftKv.SystemTests.Node;

/// <summary>A real node that has reached its quota.</summary>
public sealed class FullStoreTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly NodeOptions _options;

    public FullStoreTests() => _options = new NodeOptions
    {
        Id = 1,
        Members = { ["1"] = $"127.0.0.1:{LoopbackPorts.First(1)}" },
        DataDirectory = _directory.File("data"),
        MaxStoreMegabytes = 1,
    };

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task A_full_node_refuses_writes_across_a_restart_until_keys_are_deleted()
    {
        var value = new byte[50_000];
        await NodeHost.InitAsync(_options);
        var keys = 0;
        await RunAsync(async clerk =>
        {
            var refusal = await Assert.ThrowsAsync<KvRejectedException>(async () =>
            {
                for (; keys < 100; keys++)
                    await clerk.PutAsync($"k{keys}", value);
            });
            Assert.Contains("the store is full", refusal.Message, StringComparison.Ordinal);
            Assert.InRange(keys, 15, 20);
            using var status = new StringWriter();
            string[] command = ["client", "--endpoints", _options.Members["1"], "--timeout", "60", "status"];
            Assert.Equal(ExitCode.Failed, await NodeCommandLine.RunAsync(command, status, status));
            Assert.Contains("the store is full", $"{status}", StringComparison.Ordinal);
        });

        await RunAsync(async clerk =>
        {
            Assert.Equal(value, (await clerk.GetAsync("k0"))!.Value.ToArray());
            await Assert.ThrowsAsync<KvRejectedException>(() => clerk.PutAsync("more", value).AsTask());
            await clerk.DeleteAsync("k0");
            await clerk.PutAsync("more", value);
            await Assert.ThrowsAsync<KvRejectedException>(() => clerk.PutAsync("k0", value).AsTask());
        });
    }

    /// <summary>Starts the node, uses it, and stops it.</summary>
    private async Task RunAsync(Func<Clerk, Task> use)
    {
        using var stop = new CancellationTokenSource();
        var node = NodeHost.RunAsync(_options, joins: false, stop.Token);
        await using (var clerk = RaftKvClient.Connect(RaftKvClient.Options(_options.Members["1"]) with
        {
            OperationTimeout = TimeSpan.FromMinutes(3),
        }))
        {
            await use(clerk);
        }

        await stop.CancelAsync();
        Assert.Null(await node);
    }
}
