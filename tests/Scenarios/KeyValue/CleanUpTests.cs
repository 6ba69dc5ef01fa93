using RaftKv.KeyValue;
using RaftKv.Rigs;
using Xunit;
using static RaftKv.CoreRigs.KvCommands;

namespace RaftKv.Scenarios.KeyValue;

/// <summary>A server frees all compacted history when its clients stop.</summary>
public sealed class CleanUpTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_idle_server_frees_the_rest(bool hasReader) => LabSession.Run([same => same], async store =>
    {
        for (var round = 0; round < 50; round++)
            await store.ExecuteAsync(Puts($"{round}/", 100, 10));
        var reader = hasReader ? new KvView(store.State, new KvScan(), store.State.History.End) : null;
        await store.ExecuteAsync(KvRequest.DeleteRange(new KvScan()));
        var last = await store.ExecuteAsync(KvRequest.Put("k", default));
        await store.ExecuteAsync(KvRequest.Compact(last.Revision));
        await store.IdleAsync(1);
        Assert.Equal(hasReader ? 5_000 : 0, store.State.Deleted.Count);

        reader?.Dispose();
        await store.IdleAsync(1);

        Assert.Equal(0, store.State.Deleted.Count);
        Assert.False(store.State.History.CanDrop);
    });
}
