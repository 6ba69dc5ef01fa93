using FsCheck.Xunit;
using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Server;
using Xunit;

namespace RaftKv.Scenarios.Server;

/// <summary>What a replica adds to its core. In a cluster, Raft's retries would hide a mistake in each part.</summary>
public sealed class ReplicaTests
{
    private const int MostLogBytes = 2000;

    private static readonly NodeId _leader = new(2);
    private static readonly Term _term = new(1);

    [Fact]
    public void Replies_wait_for_the_disk_and_do_not_pile_up() => LabReplica.Run(async (rig, lab) =>
    {
        lab.Volume.Faults.FlushesHangUntilTicks = (rig.Now + Rig.Moment).Ticks;
        var began = rig.Now;

        await lab.FollowAsync(_leader, _term, [1]);
        for (var heartbeats = 0; heartbeats < 6; heartbeats++)
            await lab.FollowAsync(_leader, _term);

        Assert.Equal(rig.Now - began, lab.Replica.Storage.FlushAge);
        Assert.Empty(lab.Sent);
        await rig.SleepAsync(Rig.Moment);
        Assert.InRange(lab.Sent.Count, 1, 2);
    });

    [Fact]
    public void Each_follower_gets_one_notice_of_a_commit() => LabReplica.Run(async (_, lab) =>
    {
        await lab.LeadAsync();

        await lab.AcknowledgeAsync(2);
        await lab.AcknowledgeAsync(3);

        var appends = lab.Sent.FindAll(sent => sent.Kind == MessageKind.AppendEntries);
        var notices = appends.Where(sent => sent.AppendEntries.Commit == lab.Raft.LastIndex);
        Assert.Equal([2, 3], notices.Select(sent => sent.To.Value));
        Assert.Equal(appends.Count, lab.Replica.Outbox.AppendEntriesSent);
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_log_stops_growing_while_a_snapshot_makes_no_progress(bool leads) => Rig.Run(async rig =>
    {
        var lab = new LabReplica(rig);
        await lab.StartAsync(members: 2, options => options with { MaxLogBytes = MostLogBytes, TrailingEntries = 0 });
        var opening = new TaskCompletionSource();
        lab.Opening = opening.Task;
        if (leads)
            await lab.LeadAsync();

        for (var writes = 0; writes < 60; writes++)
            await WriteAsync();

        // A follower must accept what a leader with the same limit has accepted.
        var least = leads ? MostLogBytes / 2 : MostLogBytes;
        Assert.InRange(lab.Replica.Snapshots.LogBytes, least, 2 * least);
        opening.SetResult();
        await rig.SleepAsync(Rig.Moment);
        var last = lab.Raft.LastIndex;
        await WriteAsync();
        Assert.Equal(last.Next, lab.Raft.LastIndex);

        async Task WriteAsync()
        {
            await (leads ? lab.AcknowledgeAsync(2) : lab.FollowAsync(_leader, _term, new byte[36]));
            _ = lab.Replica.ProposeAsync(new byte[36]);
            await rig.SleepAsync(Rig.Ms(5));
        }
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void No_call_waits_for_a_replica_that_has_failed(bool leads) => LabReplica.Run(async (rig, lab) =>
    {
        await (leads ? lab.LeadAsync() : lab.FollowAsync(_leader, _term));
        var replica = lab.Replica;
        var faults = new List<string>();
        replica.Failed += fault => faults.Add(fault.Message);
        var seenByCore = CallAll();
        await rig.SleepAsync(Rig.Moment);
        var queued = CallAll();

        replica.Fail(new IOException("first"));
        replica.Fail(new IOException("second"));

        Task[] calls = [.. seenByCore, .. queued, .. CallAll()];
        await rig.SleepAsync(Rig.Moment);
        Assert.All(calls, call => Assert.True(call.IsCompleted));
        Assert.Equal(["first"], faults);
        Assert.Equal(ReadStatus.NoLeader, (await replica.ReadStaleAsync()).Status);

        Task[] CallAll() =>
        [
            replica.ProposeAsync(new byte[1]), replica.QueryAsync(default), replica.TransferAsync(),
            replica.ChangeMembershipAsync([new(MemberChangeKind.AddLearner, new NodeId(4), "n4")]),
        ];
    });

    [Property(MaxTest = 30, EndSize = 6)]
    public void A_read_outlasts_its_leader_exactly_if_its_entry_is_known_to_be_committed(byte[] distances) =>
        LabReplica.Run(async (rig, lab) =>
        {
            var hold = ApplyHold.On(lab.Replica);
            await lab.FollowAsync(_leader, _term, [1], [2]);
            await lab.FollowAsync(_leader, _term);
            var committed = lab.Raft.CommitIndex;
            // The replica has begun to test its condition.
            await AnswerAsync(committed);
            var reads = new List<(bool IsCommitted, Task<ReadOutcome> Outcome)>();
            foreach (var index in distances.Select(distance => committed.Previous + (distance % 4)))
            {
                reads.Add((index <= committed, lab.Replica.ReadAsync()));
                await rig.SleepAsync(Rig.Ms(5));
                await AnswerAsync(index);
            }

            await rig.SleepAsync(LabCluster.ElectionTimeout * 2);

            Assert.All(reads, read => Assert.Equal(!read.IsCommitted, read.Outcome.IsCompleted));
            hold.Dispose();
            foreach (var (isCommitted, outcome) in reads)
                Assert.Equal(isCommitted ? ReadStatus.Ready : ReadStatus.NoLeader, (await outcome).Status);

            async Task AnswerAsync(LogIndex index)
            {
                var asked = lab.Sent.Last(message => message.Kind == MessageKind.ReadIndex);
                await lab.ReceiveAsync(new(_leader, asked.From, _term, asked.Number, new ReadIndexReply(index)));
            }
        });
}
