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
        await ProclaimAsync("first");
        var observer = new LabCall(
            member.Services, new LeaderRequest { Name = Bytes("e") }, login: null,
            path: "/v3electionpb.Election/Observe", isStalled: true);
        await member.Rig.SleepAsync(Rig.Moment);
        await ProclaimAsync("compacted");
        await ProclaimAsync("compacted, too");
        await ProclaimAsync("present");
        await member.CallAsync(new CompactionRequest { Revision = member.Revision });
        var eventsAtRest = await CountEventsAsync();

        observer.Resume();
        await member.Rig.SleepAsync(Rig.Moment);

        var values = observer.Responses.Cast<LeaderResponse>().Select(response => response.Kv.Value.ToStringUtf8());
        Assert.Equal(["first", "present"], values);
        Assert.InRange(await CountEventsAsync(), 0, 2 * eventsAtRest);

        Task ProclaimAsync(string value) =>
            member.CallAsync(new PutRequest { Key = Bytes("e/1"), Value = Bytes(value) });

        async Task<long> CountEventsAsync()
        {
            var before = member.Rig.World.Scheduler.EventCount;
            await member.Rig.SleepAsync(LabCluster.ElectionTimeout);
            return member.Rig.World.Scheduler.EventCount - before;
        }
    });
}
