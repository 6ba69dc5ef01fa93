using Microsoft.Extensions.Logging.Abstractions;
using RaftKv.Client;
using Xunit;

namespace RaftKv.Parts.Node;

public sealed class ClientPlatformTests
{
    private static readonly TimeSpan _limit = TimeSpan.FromMinutes(3);

    [Fact]
    public async Task Several_threads_can_dispose_a_platform_at_once()
    {
        var platform = new ClientPlatform(NullLoggerFactory.Instance);
        await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => Task.Run(() => platform.DisposeAsync().AsTask())))
            .WaitAsync(_limit);
        await platform.DisposeAsync().AsTask().WaitAsync(_limit);
        Assert.True(platform.Platform.Loop.IsStopped);
    }
}
