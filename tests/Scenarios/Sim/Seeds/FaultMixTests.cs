using System.Globalization;
using System.Text.RegularExpressions;
using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Faults;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.Scenarios.Sim.Seeds;

/// <summary>The random faults of each seed, and the effects of rare combinations.</summary>
public sealed class FaultMixTests
{
    [Fact]
    public void Some_seeds_have_each_detail_of_a_kind_and_some_do_not()
    {
        var drawn = Enumerable.Range(1, 1000).Select(seed => Schedule.Of((ulong)seed).Configuration).ToArray();
        Func<SeedConfiguration, bool>[] classes =
        [
            each => each is { Availability.FaultyVoters: > 0, Etcd: not null },
            each => each is { Availability.FaultyVoters: > 0, Shards: > 0 },
            each => each is { Availability.HasSpareVoter: true, Class.VersionWork.Ticks: > 0 },
            each => each.Workload.ReadProbeEvery > default(TimeSpan),
            each => each.Workload.OperationTimeout > default(TimeSpan),
            each => each.Raft.PreVoters == 0,
            each => each.Raft.QuorumCheckers == 0,
            each => each.Workload.IdleEvery > default(TimeSpan),
            each => each is { MisplacesWrites: true, ClusterFaults.DamagesLog: true },
            each => each is { Availability.FaultyVoters: > 0, ClusterFaults.HasLearner: true },
            each => each is { Operations.HasCrowdedClerks: true, Faults.IsCalm: false },
            each => each is { Etcd.ProbesBarrier: true, Workload.ReadProbeEvery.Ticks: > 0 },
            each => each.Operator is { IsUntidy: true },
            each => each.ClusterFaults.LateSnapshotEvery > default(TimeSpan),
            each => each.ClusterFaults.AbsenceEvery > default(TimeSpan),
            each => each.Operations is { LosesAnswers: true },
            each => each.Operations is { UnreadableKeys: not 0 },
            each => each.Etcd is { HasPermissionGaps: true, Mix.Users: > 0 },
        ];

        Assert.All(classes, takesPart => Assert.InRange(drawn.Count(takesPart), 5, 995));
        Assert.Contains(drawn, each => each.Faults.Duration > TimeSpan.FromHours(1));
        Assert.All(drawn.Where(each => each.Raft.LeaseReads), each => Assert.Equal(-1, each.Raft.QuorumCheckers));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(1, 60)]
    public void A_server_that_lost_its_disk_cannot_vote_and_is_replaced(ulong seed, int snapshotBytesPerSecond = 0)
    {
        var trace = new StringWriter { NewLine = "\n" };
        RunWithLostDisk(seed, onlyDamage: false, snapshotBytesPerSecond, trace);
        Assert.Contains("has lost its disk", $"{trace}", StringComparison.Ordinal);
        Assert.Contains("Promote n6", $"{trace}", StringComparison.Ordinal);
        Assert.Contains("Remove n", $"{trace}", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_server_with_a_damaged_log_gets_new_data_from_the_others(ulong seed) =>
        Assert.True(RunWithLostDisk(seed, onlyDamage: true).HasReached(Situation.DamagedLogRepaired));

    private static SeedResult RunWithLostDisk(
        ulong seed, bool onlyDamage, int snapshotBytesPerSecond = 0, TextWriter? trace = null)
    {
        var result = Simulation.Run(Clusters.ScheduleOf(seed, Benchmarks.Harsh, drawn => drawn with
        {
            Faults = drawn.Faults with { Duration = TimeSpan.FromSeconds(5) },
            ClusterFaults = drawn.ClusterFaults with
            {
                DiskLossAfter = TimeSpan.FromMilliseconds(500),
                DamagesLog = onlyDamage,
                MembershipEvery = TimeSpan.Zero,
            },
            Raft = drawn.Raft with
            {
                SnapshotBytesPerSecond = snapshotBytesPerSecond,
                PreVoters = -1,
                QuorumCheckers = -1,
            },
        }), trace);
        Assert.Equal((SeedVerdict.Passed, null), (result.Verdict, result.Violation));
        return result;
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void An_isolated_leader_can_later_lead_again(ulong seed)
    {
        var trace = new StringWriter { NewLine = "\n" };

        var result = Simulation.Run(Clusters.ScheduleOf(seed, Rivals, drawn => drawn with
        {
            Nodes = 3,
            Faults = drawn.Faults with
            {
                Duration = TimeSpan.FromSeconds(10),
                TimeScale = TimeSpan.FromMilliseconds(200),
            },
            Raft = drawn.Raft with { HeartbeatInterval = TimeSpan.FromMilliseconds(50) },
        }), trace);

        Assert.Equal((SeedVerdict.Passed, null), (result.Verdict, result.Violation));
        var leaders = Regex.Matches($"{trace}", @"(n\d) is Leader in term ")
            .Select(match => match.Groups[1].Value);
        var away = Regex.Count($"{trace}", @"n\d is cut off$", RegexOptions.Multiline);
        Assert.InRange(away, 5, 100);
        Assert.Contains(leaders.CountBy(leader => leader), leader => leader.Value > 2);
    }

    [Fact]
    public void Replies_to_an_earlier_leadership_arrive_when_the_server_leads_again()
    {
        var late = 0;
        for (var seed = 1UL; seed <= 10; seed++)
        {
            var trace = new StringWriter { NewLine = "\n" };

            var result = Simulation.Run(Clusters.ScheduleOf(seed, HeldReplies, drawn => drawn with
            {
                Nodes = 5,
                Faults = drawn.Faults with { Duration = TimeSpan.FromSeconds(5) },
            }), trace);

            Assert.Equal((SeedVerdict.Passed, null), (result.Verdict, result.Violation));
            var terms = new Dictionary<string, long>();
            foreach (Match line in Regex.Matches($"{trace}",
                @"(?<new>n\d) +state +Leader in term (?<term>\d+)|n\d->(?<old>n\d) term (?<term>\d+) #\d+ has entries"))
            {
                var term = long.Parse(line.Groups["term"].Value, CultureInfo.InvariantCulture);
                if (line.Groups["new"] is { Success: true, Value: var leader })
                    terms[leader] = term;
                else if (terms.TryGetValue(line.Groups["old"].Value, out var led) && term < led)
                    late++;
            }
        }

        Assert.InRange(late, 10, int.MaxValue);
    }

    [Theory]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(7)]
    public void A_lasting_partition_leaves_a_majority_connected(int servers)
    {
        var lost = 0;
        for (var seed = 1UL; seed <= 50; seed++)
        {
            var world = new SimWorld(seed);
            SimNode[] hosts = [.. Enumerable.Range(1, servers).Select(id => world.AddNode($"n{id}", _ => { }))];

            LastingPartition.Begin(world, hosts);

            Assert.Contains(Enumerable.Range(0, servers), first =>
            {
                int[] majority = [.. Enumerable.Range(first, (servers / 2) + 1).Select(server => server % servers)];
                return majority.All(one => majority.All(other => world.Network.Link(one, other).IsUp));
            });
            lost += world.Network.Links.Count(link => !link.IsUp);
        }

        Assert.InRange(lost, 50, int.MaxValue);
    }

    private static SeedConfiguration Rivals(IDecisions choose) =>
        Clusters.Draw(SeedKind.Rivals, choose) with { ClusterFaults = new() { RivalPercent = 75 } };

    private static SeedConfiguration HeldReplies(IDecisions choose) => Clusters.Draw(SeedKind.HeldReplies, choose);
}
