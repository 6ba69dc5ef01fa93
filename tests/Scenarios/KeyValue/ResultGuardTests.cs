using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Scheduling;
using Xunit;

namespace RaftKv.Scenarios.KeyValue;

/// <summary>A leader without the memory for a further result lets only the oldest write of a session run.</summary>
public sealed class ResultGuardTests
{
    private const int HeapBytes = 1 << 20;

    private static readonly KvRequest _findsLongValue = KvRequest.CompareAndSwap("long", null, "v"u8.ToArray());

    [Fact]
    public void A_retry_acknowledges_what_was_answered_since_its_first_attempt() => Run(async (rig, cluster) =>
    {
        await using var clerk = cluster.NewClerk();
        await clerk.DeleteAsync("opens the session");
        var began = rig.Now;

        var earlier = clerk.DeleteAsync("earlier");
        var swap = await clerk.ExecuteAsync(_findsLongValue);

        await earlier;
        Assert.False(swap.Succeeded);
        Assert.InRange(rig.Now - began, TimeSpan.Zero, TimeSpan.FromSeconds(1));
    });

    private static void Run(Func<Rig, LabCluster, Task> test) => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 1)
        {
            Configure = options => options with { KeyValue = new() { Memory = new MemoryAccount(HeapBytes) } },
        };
        await cluster.StartAsync();
        await using (var clerk = cluster.NewClerk())
            await clerk.PutAsync("long", new string('.', HeapBytes / 3));
        await test(rig, cluster);
    });
}
