using RaftKv.Etcd.Protocol;
using RaftKv.Rigs;
using Xunit;
using static RaftKv.Scenarios.Etcd.MeteredMember;

namespace RaftKv.Scenarios.Etcd;

/// <summary>The observers of an election.</summary>
public sealed class ObserverTests
{
    [Fact]
    public void An_observer_behind_a_compaction_gets_the_present_value_and_then_rests() => Run(async member =>
    {
        var observer = await StallAtFirstValueAsync(member);
        await ProclaimAsync(member, "compacted");
        await ProclaimAsync(member, "compacted, too");

        await CompactAndResumeAsync(member, observer);

        Assert.Equal(["first", "present"], ValuesOf(observer));
    });

    /// <summary>An observer keeps no long value while it waits for its client, and reads it again.</summary>
    [Fact]
    public void An_observer_skips_a_long_value_that_is_compacted_before_its_turn() => Run(async member =>
    {
        var observer = await StallAtFirstValueAsync(member);
        await ProclaimAsync(member, "second");
        await ProclaimAsync(member, new string('v', 5000));
        observer.Resume();
        observer.IsStalled = true;
        await member.Rig.SleepAsync(Rig.Moment);

        await CompactAndResumeAsync(member, observer);

        Assert.Equal(["first", "second", "present"], ValuesOf(observer));
    });

    private static async Task<LabCall> StallAtFirstValueAsync(MeteredMember member)
    {
        await ProclaimAsync(member, "first");
        var observer = new LabCall(
            member.Services, new LeaderRequest { Name = Bytes("e") }, login: null,
            path: "/v3electionpb.Election/Observe", isStalled: true);
        await member.Rig.SleepAsync(Rig.Moment);
        return observer;
    }

    /// <summary>Compacts all but a last value. The observer must then read on, and come to rest.</summary>
    private static async Task CompactAndResumeAsync(MeteredMember member, LabCall observer)
    {
        await ProclaimAsync(member, "present");
        // The revisions right after that value must be gone, too, or the observer could simply go on there.
        await member.CallAsync(new PutRequest { Key = Bytes("other") });
        await member.CallAsync(new PutRequest { Key = Bytes("other") });
        await member.CallAsync(new CompactionRequest { Revision = member.Revision });
        var eventsAtRest = await CountEventsAsync(member.Rig);
        // An observer that spins lets no time pass, so only its reads can end the test.
        var turns = 0;
        member.Server.Replica.Notices.LeaderTurnEnded += () =>
        {
            if (++turns == 1000)
                member.Rig.World.Fail("an observer rests", "it reads again and again");
        };
        observer.Resume();
        await member.Rig.SleepAsync(Rig.Moment);
        Assert.InRange(await CountEventsAsync(member.Rig), 0, 2 * eventsAtRest);
    }

    private static Task<LabCall> ProclaimAsync(MeteredMember member, string value) =>
        member.CallAsync(new PutRequest { Key = Bytes("e/1"), Value = Bytes(value) });

    private static IEnumerable<string> ValuesOf(LabCall observer) =>
        observer.Responses.Cast<LeaderResponse>().Select(response => response.Kv.Value.ToStringUtf8());

    private static async Task<long> CountEventsAsync(Rig rig)
    {
        var before = rig.World.Scheduler.EventCount;
        await rig.SleepAsync(LabCluster.ElectionTimeout);
        return rig.World.Scheduler.EventCount - before;
    }
}
