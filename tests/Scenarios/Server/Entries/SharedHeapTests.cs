using RaftKv.Classes;
using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Scheduling;
using RaftKv.Server;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Server.Entries;

/// <summary>The logs, stores and classes of a process share its heap, by use.</summary>
public sealed class SharedHeapTests
{
    private const int HeapBytes = 8 << 20;

    private static readonly string _text = new('x', 10_000);

    private readonly MemoryBudget _budget;
    private long _cacheBytes;
    private int _nextPort = 1;

    public SharedHeapTests() => _budget = new MemoryBudget(HeapBytes, () => _cacheBytes);

    private long UsedPercent => 100 * _budget.BytesOf(MemoryUse.Keys) / HeapBytes;

    [Fact]
    public void Four_growing_classes_stop_at_the_share_of_all_and_a_steady_one_goes_on() => Rig.Run(async rig =>
    {
        var steady = await StartAsync(rig, Entry.ClassHost);
        await steady.WriteAsync(_text);

        for (var i = 0; i < 4; i++)
            await FillAsync(await StartAsync(rig, Entry.ClassHost));

        Assert.InRange(UsedPercent, 55, 72);
        await steady.WriteAsync(_text, times: 50);
    });

    [Fact]
    public void Two_classes_leave_room_to_load_both_snapshots() => Rig.Run(async rig =>
    {
        await FillAsync(await StartAsync(rig, Entry.ClassHost));
        await FillAsync(await StartAsync(rig, Entry.ClassHost));

        Assert.InRange(UsedPercent, 48, 57);
    });

    [Fact]
    public void A_class_that_a_cache_holds_back_grows_again_when_the_cache_shrinks() => Rig.Run(async rig =>
    {
        _cacheBytes = HeapBytes * 7L / 10;
        var lab = await StartAsync(rig, Entry.ClassHost);

        await FillAsync(lab);

        Assert.InRange(UsedPercent, 5, 15);
        Assert.Contains("the heap of node 1 is nearly full", Assert.Single((await lab.StatusAsync(1)).Faults));
        _cacheBytes = 0;
        Assert.Empty((await lab.StatusAsync(1)).Faults);
        await FillAsync(lab);
        Assert.InRange(UsedPercent, 28, 36);
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_class_that_keeps_its_size_goes_on_beside_a_new_cache(bool restarts) => Rig.Run(async rig =>
    {
        var lab = await StartAsync(rig, Entry.ClassHost);
        await AddAsync(lab, count: 40);

        _cacheBytes = HeapBytes * 8L / 10;
        if (restarts)
        {
            await lab.StopAsync(1);
            await lab.StartAsync(1, FirstStart.Refused);
        }

        for (var i = 0; i < 30; i++)
        {
            await lab.WriteAsync(_text);
            await rig.SleepAsync(TimeSpan.FromSeconds(1));
        }

        Assert.InRange(UsedPercent, 10, 20);
        Assert.InRange(await FillAsync(lab), 40, 55);
    });

    [Fact]
    public void A_warning_comes_before_the_limit_that_a_cache_sets() => Rig.Run(async rig =>
    {
        _cacheBytes = HeapBytes * 6L / 10;
        var lab = await StartAsync(rig, Entry.ClassHost);

        IReadOnlyList<string> warnings;
        while ((warnings = (await lab.StatusAsync(1)).Warnings).Count == 0)
        {
            await AddAsync(lab, count: 1);
            await rig.SleepAsync(TimeSpan.FromSeconds(15));
        }

        // The cache leaves the class 15 % of the heap.
        Assert.Contains("that the other objects in the heap of node 1 leave to it", Assert.Single(warnings));
        Assert.InRange(UsedPercent, 11, 13);
    });

    [Fact]
    public void The_refusal_and_the_health_name_a_follower_if_most_heaps_are_full() => Rig.Run(async rig =>
    {
        var liveBytes = new List<long>();
        var lab = new EntryLab(rig, Entry.ClassHost)
        {
            Adapt = platform =>
            {
                var number = liveBytes.Count;
                liveBytes.Add(0);
                return platform with { Memory = new MemoryBudget(HeapBytes), LiveHeapBytes = _ => liveBytes[number] };
            },
        };
        await lab.FoundAsync();
        var leader = lab[1].Raft.Leader.Value;
        var full = leader == 1 ? 2 : 1;
        Assert.Empty((await ReadinessAsync()).SharedProblems);
        liveBytes[full - 1] = liveBytes[6 - leader - full - 1] = HeapBytes;
        await rig.SleepAsync(TimeSpan.FromSeconds(5));

        var refusal = await Assert.ThrowsAsync<KvRejectedException>(() => AddAsync(lab, count: 50));

        var cause = $"the heap of node {full} is nearly full";
        Assert.Contains(cause, refusal.Message);
        var readiness = await ReadinessAsync();
        Assert.True(readiness.IsHealthy);
        Assert.Contains(cause, Assert.Single(readiness.SharedProblems));

        async Task<HealthReport> ReadinessAsync() => (await lab.Hosted[leader].Node.Health.CheckAsync()).ForReadiness();
    });

    [Theory]
    [InlineData(0, 50, 60)]
    [InlineData(HeapBytes * 3 / 4, 70, 78)]
    public void A_store_gets_most_of_the_heap_or_its_quota_and_frees_that_when_it_stops(
        long quotaBytes, int leastPercent, int mostPercent) => Rig.Run(async rig =>
    {
        var lab = await StartAsync(rig, Entry.Store, new KvOptions { Limits = new() { MaxStoreBytes = quotaBytes } });

        await FillStoreAsync(lab);

        Assert.InRange(UsedPercent, leastPercent, mostPercent);
        lab.Stop();
        Assert.Equal(0, _budget.UnmovableBytes);
    });

    [Fact]
    public void A_second_store_gets_what_the_first_leaves() => Rig.Run(async rig =>
    {
        await FillStoreAsync(await StartAsync(rig, Entry.Store));

        var keys = await FillStoreAsync(await StartAsync(rig, Entry.Store));

        Assert.InRange(keys, 1, 20);
        Assert.InRange(UsedPercent, 50, 60);
    });

    [Fact]
    public void Idle_logs_give_way_to_a_busy_one() => Rig.Run(async rig =>
    {
        const int LogBytes = HeapBytes * 15 / 100;
        var labs = new List<EntryLab>();
        for (var i = 0; i < 12; i++)
            labs.Add(await StartAsync(rig, Entry.StateMachine));

        // Each of these logs alone would stay below its next snapshot.
        foreach (var lab in labs)
            await lab.WriteAsync(_text, times: LogBytes / 5 / _text.Length);

        Assert.InRange(_budget.BytesOf(MemoryUse.Log), 0, LogBytes);
        var busy = labs[0];
        var longestBytes = 0L;
        for (var i = 0; i < 200; i++)
        {
            await busy.WriteAsync(_text);
            longestBytes = Math.Max(longestBytes, busy[1].Raft.Log.PayloadBytes);
        }

        Assert.InRange(longestBytes, 2 * LogBytes / labs.Count, LogBytes);
    });

    private static async Task AddAsync(EntryLab lab, int count)
    {
        await using var clerk = lab.NewClerk();
        var text = _text;
        for (var i = 0; i < count; i++)
            await new ReplicatedClient<Notes>(clerk).CallAsync(notes => notes.Add(text));
    }

    /// <returns>The number of notes.</returns>
    private static async Task<int> FillAsync(EntryLab lab)
    {
        await using var clerk = lab.NewClerk();
        var client = new ReplicatedClient<Notes>(clerk);
        var text = _text;
        var count = 0;
        await Assert.ThrowsAsync<KvRejectedException>(async () =>
        {
            while (count < HeapBytes / text.Length)
                count = await client.CallAsync(notes => notes.Add(text));
        });
        return count;
    }

    /// <returns>The number of keys.</returns>
    private static async Task<int> FillStoreAsync(EntryLab lab)
    {
        await using var clerk = lab.NewClerk();
        var count = 0;
        await Assert.ThrowsAsync<KvRejectedException>(async () =>
        {
            for (; count < HeapBytes / _text.Length; count++)
                await clerk.PutAsync($"key{count}", _text);
        });
        return count;
    }

    private async Task<EntryLab> StartAsync(Rig rig, Entry entry, KvOptions? store = null)
    {
        var lab = new EntryLab(rig, entry, count: 1, firstPort: _nextPort++)
        {
            Adapt = platform => platform with { Memory = _budget },
            Configure = options => options with { KeyValue = store ?? new() },
        };
        await lab.FoundAsync();
        return lab;
    }
}
