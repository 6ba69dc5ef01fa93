using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Scheduling;
using RaftKv.Sim.Checks.Etcd;
using Xunit;
using static RaftKv.Scenarios.Etcd.MeteredMember;

namespace RaftKv.Scenarios.Etcd;

/// <summary>A streamed range needs the memory of a page, and shows one revision.</summary>
public sealed class RangeStreamTests
{
    private const int Keys = 200;
    private const int PageKeys = 10;
    private const int ValueBytes = 5_000;

    [Fact]
    public void A_slow_client_holds_one_page_and_gets_keys_that_were_compacted_meanwhile() => Run(async member =>
    {
        var whole = await member.Services.AskAsync<RangeResponse>(Below("k"));
        var call = await BeginStalledAsync(member, Below("k"));
        await member.CallAsync(Delete(Below("k")));
        await member.CallAsync(new CompactionRequest { Revision = member.Revision });

        while (!call.End.IsCompleted)
        {
            Assert.InRange(member.Services.Memory.BytesOf(MemoryUse.Answers), ValueBytes, 3 * PageKeys * ValueBytes);
            call.Resume();
            call.IsStalled = true;
            await member.Rig.SleepAsync(Rig.Moment);
        }

        Assert.Equal(whole, Merge(call));
        Assert.Equal(0, member.Services.Memory.BytesOf(MemoryUse.Answers));
    });

    [Fact]
    public void The_parts_add_up_to_the_answer_of_a_range_with_any_limit() => Run(async member =>
    {
        var ranges =
            from limit in new[] { 0, PageKeys - 1, PageKeys, PageKeys + 1, Keys - 1, Keys, long.MaxValue }
            from kind in new RangeRequest[]
            {
                new(), new() { KeysOnly = true }, new() { CountOnly = true }, new() { Revision = Keys / 2 },
                new() { SortTarget = RangeRequest.Types.SortTarget.Mod },
            }
            select new RangeRequest(kind) { Key = Below("k").Key, RangeEnd = Below("k").RangeEnd, Limit = limit };
        foreach (var range in ranges)
        {
            var call = new LabCall(member.Services, range, login: null, path: MethodPaths.RangeStream);

            Assert.Null(await call.End);
            Assert.Equal(await member.Services.AskAsync<RangeResponse>(range), Merge(call));
        }
    });

    [Fact]
    public void A_paused_client_keeps_only_a_limited_history_and_learns_why_its_read_ends() => Run(async member =>
    {
        var call = await BeginStalledAsync(member, Below("k"));

        for (var rounds = 0; rounds < 8; rounds++)
        {
            await member.FillAsync("k", Keys, ValueBytes);
            await member.CallAsync(new CompactionRequest { Revision = member.Revision });
        }

        Assert.Empty(member.Server.StateMachine.State.Pins);
        call.Resume();
        Assert.Contains(ReaderBacklog.TooSlow, (await call.End)?.Message, StringComparison.Ordinal);
    });

    private static async Task<LabCall> BeginStalledAsync(MeteredMember member, RangeRequest range)
    {
        var call = new LabCall(member.Services, range, login: null, path: MethodPaths.RangeStream, isStalled: true);
        await member.Rig.SleepAsync(Rig.Moment);
        return call;
    }

    private static RangeResponse Merge(LabCall call)
    {
        var merged = new RangeResponse();
        foreach (var part in call.Responses.Cast<RangeStreamResponse>())
            merged.MergeFrom(part.RangeResponse);
        return merged;
    }

    private static void Run(Func<MeteredMember, Task> test) => MeteredMember.Run(
        async member =>
        {
            await member.FillAsync("k", Keys, ValueBytes);
            await test(member);
        },
        new KvOptions { Limits = new() { MaxScanItems = PageKeys, MaxStoreBytes = 4 * Keys * ValueBytes } });
}
