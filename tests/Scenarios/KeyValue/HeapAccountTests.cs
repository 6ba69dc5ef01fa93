using System.Runtime.CompilerServices;
using RaftKv.KeyValue;
using RaftKv.Scenarios.Etcd;
using RaftKv.Scenarios.Rigs;
using Xunit;

namespace RaftKv.Scenarios.KeyValue;

/// <summary>Compares the account of memory with the live heap. No other test may allocate meanwhile.</summary>
[CollectionDefinition(nameof(HeapAccountTests), DisableParallelization = true)]
[Collection(nameof(HeapAccountTests))]
public sealed class HeapAccountTests
{
    /// <summary>The objects of an empty store, and those of the test runner.</summary>
    private const int FixedBytes = 100_000;

    [Fact]
    public void The_account_of_a_store_is_within_15_percent_of_the_heap()
    {
        var wrong = new List<string>();
        for (var seed = 1; seed <= 200; seed++)
        {
            var (counted, found, heapWithStore) = Fill(seed);
            var live = heapWithStore - LiveBytes();
            // What a session has found shares its bytes with the entries, until a snapshot restores it as a copy.
            if (!IsClose(Math.Clamp(live, counted - found, counted), live))
                wrong.Add($"seed {seed}: {counted} bytes are counted, and {live} live");
        }

        Assert.True(wrong.Count == 0, string.Join('\n', wrong));
    }

    [Theory]
    [InlineData(8)]
    [InlineData(500)]
    public void So_is_that_of_watches(int keyBytes) => MeteredMember.Run(async member =>
    {
        await member.FillAsync("k", keys: 1);
        var stream = await member.CallAsync(MeteredMember.Watch(MeteredMember.Below("k")));
        var before = LiveBytes();
        for (var i = 0; i < 5_000; i++)
            stream.Send(MeteredMember.Watch(MeteredMember.Below($"{i}".PadRight(keyBytes))));
        await member.Rig.SleepAsync(Rig.Moment);
        stream.Responses.Clear();

        var (counted, live) = (member.Services.Memory.BytesOf(MemoryUse.Watches), LiveBytes() - before);
        Assert.True(IsClose(counted, live), $"{counted} bytes are counted, and {live} live");
    });

    private static bool IsClose(long counted, long live) => Math.Abs(counted - live) <= (0.15 * live) + FixedBytes;

    private static long LiveBytes()
    {
        GC.Collect();
        return GC.GetGCMemoryInfo(GCKind.FullBlocking).PromotedBytes;
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static (long Counted, long Found, long Heap) Fill(int seed)
    {
        var account = new MemoryAccount();
        var store = new HeapLoad(seed, account).Store;
        var sessions = store.State.Sessions.Groups.SelectMany(group => group.OldestFirst);
        var measured = (account.TotalBytes, sessions.Sum(session => session.FoundBytes), LiveBytes());
        store.Close();
        return measured;
    }
}
