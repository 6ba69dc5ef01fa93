using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Startup;
using Xunit;

namespace RaftKv.Scenarios.Maintenance;

public sealed class MemberCallsTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(6)]
    public void Servers_behind_a_slow_name_server_come_to_answer_in_the_same_round(int timeouts) => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 2);
        await cluster.StartAsync();
        var options = LabCluster.OptionsOf(new Member(new NodeId(3), cluster.AddressOf(3), MemberRole.Voter));
        rig.World.Network.ConnectDelay = options.Replica.Raft.MemberCallTimeout * (timeouts + 0.5);
        string[] both = [cluster.AddressOf(1), cluster.AddressOf(2)];
        await using var calls = new MemberCalls(rig.Platform, options);
        await AskAsync([both[0]]);
        for (var round = 1; round < timeouts; round++)
            await AskAsync(both);

        Assert.Equal([true, false], await AskAsync(both));
        Assert.Equal([true, true], await AskAsync(both));

        // As all callers do, it pauses between its rounds.
        async Task<IEnumerable<bool>> AskAsync(string[] addresses)
        {
            await rig.SleepAsync(Rig.Ms(50));
            var answers = await calls.AskAsync(addresses);
            return answers.Select(answer => answer.Status is not null);
        }
    });
}
