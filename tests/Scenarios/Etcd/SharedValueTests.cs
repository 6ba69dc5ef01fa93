using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Scheduling;
using Xunit;
using static RaftKv.Scenarios.Etcd.MeteredMember;

namespace RaftKv.Scenarios.Etcd;

/// <summary>The watchers of one long value pay for their buffers, and together pay for the value.</summary>
public sealed class SharedValueTests
{
    private const int ValueBytes = 1_000_000;
    private const int BufferBytes = 128 * 1024;
    private const int Watchers = 50;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Paused_watchers_keep_their_streams_and_delay_no_other(bool wantsPrevious) => Run(async member =>
    {
        var fast = await WatchAsync(member, wantsPrevious);
        var paused = await PauseWatchersAsync(member, wantsPrevious);

        await member.Services.PutAsync("k", ValueBytes);
        await member.Rig.SleepAsync(Rig.Moment);
        Assert.Equal(2, fast.Responses.Cast<WatchResponse>().Sum(response => response.Events.Count));

        await member.Rig.SleepAsync(TimeSpan.FromMinutes(1));
        Assert.DoesNotContain(paused, call => call.End.IsCompleted);
    });

    [Fact]
    public void A_value_stays_counted_until_its_last_watcher_has_read_it_or_left() => Run(async member =>
    {
        var paused = await PauseWatchersAsync(member, wantsPrevious: false);
        var memory = member.Services.Memory;

        foreach (var (gone, call) in paused.Index())
        {
            var leastBytes = ValueBytes + ((Watchers - gone - 1) * BufferBytes);
            // Each half of the room may count the value.
            Assert.InRange(memory.BytesOf(MemoryUse.Events), leastBytes, leastBytes + ValueBytes + BufferBytes);
            if (gone % 2 == 0)
                call.Resume();
            else
                call.Cancel();
            await member.Rig.SleepAsync(Rig.Moment);
        }

        Assert.Equal(0, memory.BytesOf(MemoryUse.Events));
    });

    private static async Task<List<LabCall>> PauseWatchersAsync(MeteredMember member, bool wantsPrevious)
    {
        var calls = new List<LabCall>();
        while (calls.Count < Watchers)
            calls.Add(await WatchAsync(member, wantsPrevious));
        calls.ForEach(call => call.IsStalled = true);
        await member.Services.PutAsync("k", ValueBytes);
        await member.Rig.SleepAsync(Rig.Moment);
        return calls;
    }

    private static async Task<LabCall> WatchAsync(MeteredMember member, bool wantsPrevious)
    {
        var request = new WatchRequest { CreateRequest = new() { Key = Bytes("k"), PrevKv = wantsPrevious } };
        var call = new LabCall(member.Services, request, login: null);
        await member.Rig.SleepAsync(Rig.Moment);
        return call;
    }

    private static void Run(Func<MeteredMember, Task> test) => MeteredMember.Run(
        async member =>
        {
            await member.Services.PutAsync("k", ValueBytes);
            await test(member);
        },
        new KvOptions { Memory = new MemoryAccount(200_000_000), MaxHistoryBytes = 0 });
}
