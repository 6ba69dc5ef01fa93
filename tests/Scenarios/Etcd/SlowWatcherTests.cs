using RaftKv.Etcd.Exit;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Scheduling;
using Xunit;
using static RaftKv.Scenarios.Etcd.MeteredMember;

namespace RaftKv.Scenarios.Etcd;

/// <summary>Watchers that read large values slowly take turns, and delay no fast watcher.</summary>
public sealed class SlowWatcherTests
{
    private const long LimitBytes = 60_000_000;
    private const long RoomBytes = 1_000_000;
    private const int ValueBytes = 150_000;
    private const int Values = 6;
    private const int Watchers = 12;

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 1)]
    [InlineData(false, 6_000)]
    [InlineData(true, 6_000)]
    [InlineData(false, 50_000)]
    public void Shorter_events_pass_while_slow_watchers_wait(bool isBehindProxy, int bytes) => Run(async member =>
    {
        var proxy = isBehindProxy ? new ClientConnection() : null;
        var fast = await WatchAsync(member, "flag", proxy);
        var slow = await BeginSlowWatchersAsync(member, proxy);

        await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => member.Services.PutAsync("flag", bytes)));
        await member.Rig.SleepAsync(Rig.Moment / 10);

        Assert.Equal(20, EventsOf(fast));
        Assert.InRange(slow.Count(call => EventsOf(call) > 0), 1, Watchers - 1);
        Assert.DoesNotContain(slow, call => call.End.IsCompleted);
    });

    [Fact]
    public void Slow_watchers_are_served_in_turn_and_within_the_limit() => Run(async member =>
    {
        var slow = await BeginSlowWatchersAsync(member, proxy: null);
        var memory = member.Services.Memory;

        for (var step = 0; step < Watchers * Values && slow.Min(EventsOf) < Values; step++)
        {
            Assert.InRange(slow.Max(EventsOf) - slow.Min(EventsOf), 0, 2);
            var freeBytes = memory.ShareOf(MemoryUse.Events) - memory.BytesOf(MemoryUse.Events);
            Assert.InRange(RoomBytes - freeBytes, 1, RoomBytes + (2 * ValueBytes));
            EndFlushes(slow);
            await member.Rig.SleepAsync(Rig.Moment / 10);
        }

        Assert.All(slow, call => Assert.Equal(Values, EventsOf(call)));
    });

    [Fact]
    public void Equally_long_events_pass_once_the_others_have_shown_that_they_are_slow() => Run(async member =>
    {
        var fast = await WatchAsync(member, "flag", proxy: null);
        var slow = await BeginSlowWatchersAsync(member, proxy: null);
        await ShowSlownessAsync(member, slow);

        for (var values = 0; values < 5; values++)
            await member.Services.PutAsync("flag", ValueBytes);
        await member.Rig.SleepAsync(Rig.Moment / 10);

        Assert.Equal(5, EventsOf(fast));
        Assert.NotEmpty(member.Services.Events.Waiting);
    });

    [Fact]
    public void Watchers_that_have_shown_that_they_are_slow_may_pause_longer_than_new_ones() => Run(async member =>
    {
        var slow = await BeginSlowWatchersAsync(member, proxy: null);
        await ShowSlownessAsync(member, slow);
        var newcomers = await BeginSlowWatchersAsync(member, proxy: null);

        slow.ForEach(call => call.IsTrickling = false);
        await member.Rig.SleepAsync(TimeSpan.FromSeconds(3));

        Assert.Contains(newcomers, call => call.End.IsCompleted);
        Assert.DoesNotContain(slow, call => call.End.IsCompleted);
    });

    [Fact]
    public void Revisions_of_many_slices_leave_room_for_a_fast_watcher() => Run(async member =>
    {
        await member.FillAsync("many", keys: 1_500);
        var fast = await WatchAsync(member, "flag", proxy: null);
        for (var watchers = 0; watchers < Watchers; watchers++)
            (await member.CallAsync(Watch(Below("many")))).IsStalled = true;
        await member.CallAsync(Delete(Below("many")));

        await member.Services.PutAsync("flag", 6_000);
        await member.Rig.SleepAsync(Rig.Moment / 10);

        Assert.Equal(1, EventsOf(fast));
    });

    [Fact]
    public void A_watcher_that_needs_seconds_for_each_event_loses_its_stream_at_most_once() => Run(async member =>
    {
        var losses = Enumerable.Range(0, Watchers).Select(number => ReadSlowlyAsync(member, $"k{number}")).ToList();
        await member.Rig.SleepAsync(2 * Rig.Moment);

        for (var puts = 0; puts < 2 * Watchers; puts++)
            await member.Services.PutAsync($"k{puts % Watchers}", ValueBytes);

        Assert.Equal(1, (await Task.WhenAll(losses)).Max());
    });

    /// <summary>Reads two events, and begins again whenever the stream ends.</summary>
    /// <returns>How often it has ended.</returns>
    private static async Task<int> ReadSlowlyAsync(MeteredMember member, string key)
    {
        var call = await WatchAsync(member, key, proxy: null);
        var start = ((WatchResponse)call.Responses[0]).Header.Revision + 1;
        var resume = new WatchRequest { CreateRequest = new() { Key = Bytes(key), StartRevision = start } };
        var losses = 0;
        call.IsStalled = true;
        while (EventsOf(call) < 2 && losses < 2)
        {
            await member.Rig.SleepAsync(TimeSpan.FromSeconds(5));
            call.Resume();
            if (call.End.IsCompleted)
            {
                losses++;
                call = new LabCall(member.Services, resume, login: null);
            }

            call.IsStalled = true;
        }

        call.Cancel();
        return losses;
    }

    private static async Task ShowSlownessAsync(MeteredMember member, List<LabCall> calls)
    {
        calls.ForEach(call => call.IsTrickling = true);
        while (calls.Min(EventsOf) < 2)
        {
            await member.Rig.SleepAsync(TimeSpan.FromSeconds(2));
            EndFlushes(calls);
        }
    }

    private static void EndFlushes(List<LabCall> calls)
    {
        foreach (var call in calls.FindAll(call => call.Reserved is { HasUnsent: true }))
        {
            call.Resume();
            call.IsStalled = true;
        }
    }

    private static int EventsOf(LabCall call) =>
        call.Responses.Cast<WatchResponse>().Sum(response => response.Events.Count);

    private static async Task<LabCall> WatchAsync(MeteredMember member, string key, ClientConnection? proxy)
    {
        var call = new LabCall(member.Services, Watch(new() { Key = Bytes(key) }), login: null, connection: proxy);
        await member.Rig.SleepAsync(Rig.Moment);
        return call;
    }

    private static async Task<List<LabCall>> BeginSlowWatchersAsync(MeteredMember member, ClientConnection? proxy)
    {
        var calls = new List<LabCall>();
        while (calls.Count < Watchers)
            calls.Add(await WatchAsync(member, $"config{calls.Count}", proxy));
        calls.ForEach(call => call.IsStalled = true);
        // Watchers of one key would share the memory of its values.
        for (var puts = 0; puts < Values * Watchers; puts++)
            await member.Services.PutAsync($"config{puts % Watchers}", ValueBytes);
        await member.Rig.SleepAsync(Rig.Moment / 10);
        return calls;
    }

    private static void Run(Func<MeteredMember, Task> test) => MeteredMember.Run(
        async member =>
        {
            // The heap is ample for the values and their log. Only the events lack room.
            var memory = member.Services.Memory;
            memory.Add(MemoryUse.Events, memory.ShareOf(MemoryUse.Events) - RoomBytes);
            // Watches wait until the history has begun.
            await member.Services.PutAsync("first");
            await test(member);
        },
        new KvOptions { Memory = new MemoryAccount(LimitBytes), MaxHistoryBytes = 0 });
}
