using RaftKv.Etcd.Exit;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Scenarios.Rigs;
using RaftKv.Scheduling;
using Xunit;
using static RaftKv.Scenarios.Etcd.MeteredMember;

namespace RaftKv.Scenarios.Etcd;

/// <summary>Watchers that read large values slowly take turns, and delay no watcher of short ones.</summary>
public sealed class SlowWatcherTests
{
    private const long LimitBytes = 10_000_000;
    private const int ValueBytes = 200_000;
    private const int Values = 6;
    private const int Watchers = 12;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_short_event_passes_while_slow_watchers_hold_all_the_room(bool isBehindProxy) => Run(async member =>
    {
        var proxy = isBehindProxy ? new ClientConnection() : null;
        var fast = await WatchAsync(member, "flag", proxy);
        var slow = await BeginSlowWatchersAsync(member, proxy);

        await member.Services.PutAsync("flag");
        await member.Rig.SleepAsync(Rig.Moment / 10);

        Assert.Equal(1, EventsOf(fast));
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
            Assert.InRange(memory.BytesOf(MemoryUse.Events), 1, memory.ShareOf(MemoryUse.Events) + (2 * ValueBytes));
            foreach (var call in slow.FindAll(call => call.Reserved is { HasUnsent: true }))
            {
                call.Resume();
                call.IsStalled = true;
            }

            await member.Rig.SleepAsync(Rig.Moment / 10);
        }

        Assert.All(slow, call => Assert.Equal(Values, EventsOf(call)));
    });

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
            calls.Add(await WatchAsync(member, "config", proxy));
        calls.ForEach(call => call.IsStalled = true);
        for (var values = 0; values < Values; values++)
            await member.Services.PutAsync("config", ValueBytes);
        await member.Rig.SleepAsync(Rig.Moment / 10);
        return calls;
    }

    private static void Run(Func<MeteredMember, Task> test) => MeteredMember.Run(
        async member =>
        {
            // Watches wait until the history has begun.
            await member.Services.PutAsync("first");
            await test(member);
        },
        new KvOptions { Memory = new MemoryAccount(LimitBytes), MaxHistoryBytes = 0 });
}
