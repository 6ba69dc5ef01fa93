using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Scenarios.Cluster.Mit;
using RaftKv.Server;
using Xunit;
using static RaftKv.CoreRigs.KvCommands;

namespace RaftKv.Scenarios.Server;

/// <summary>The cluster time, by which sessions expire.</summary>
public sealed class ClusterTimeTests
{
    [Fact]
    public void Cluster_time_continues_after_a_restart() =>
        KvLab.Run(1, lab =>
        {
            var client = lab.NewClient();
            lab.Put(client, "k", "");
            lab.Sleep(60_000);
            lab.Put(client, "k", "");
            var before = lab.ServerOf(0)!.StateMachine.TimeMs;
            Assert.InRange(before, 59_000, 61_000);

            lab.Restart(0);
            lab.Await("a leader", () => lab.Leads(0), 20 * Lab.ElectionTimeout);
            var server = lab.ServerOf(0)!;
            Assert.Equal(0, server.StateMachine.TimeMs);
            lab.Hosts[0].Post(() => _ = server.ExecuteAsync(Of(KvRequest.OpenSession)).AsTask());
            lab.Sleep(10_000);
            lab.Put(client, "k", "");

            Assert.InRange(server.StateMachine.TimeMs - before, 9_000, 12_000);
        });

    /// <summary>A lease that the leader renewed during the replay counts from the replayed time.</summary>
    [Fact]
    public void The_time_that_a_leader_needs_to_replay_its_log_does_not_shorten_leases()
    {
        var time = new SetTime();
        var (clock, term) = (new ClusterClock(time), new Term(2));
        clock.Now(term, appliedMs: 0);

        time.Ms = 3_000;
        Assert.Equal(60_000, clock.Now(term, appliedMs: 60_000));
        time.Ms = 4_000;
        Assert.Equal(61_000, clock.Now(term, appliedMs: 60_000));
    }

    private sealed class SetTime : TimeProvider
    {
        public long Ms { get; set; }

        public override long TimestampFrequency => 1_000;

        public override long GetTimestamp() => Ms;
    }
}
