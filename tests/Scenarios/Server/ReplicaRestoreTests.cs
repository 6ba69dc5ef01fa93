using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Wire;
using Xunit;

namespace RaftKv.Scenarios.Server;

/// <summary>Hands one replica's snapshot to another.</summary>
public sealed class ReplicaRestoreTests
{
    private static readonly NodeId _leader = new(2);
    private static readonly Term _term = new(2);

    [Fact]
    public void A_replica_shows_and_applies_nothing_during_a_restore() => LabReplica.Run(async (rig, lab) =>
    {
        var message = await SnapshotOfAsync(rig, new LabReplica(rig));
        var hold = ApplyHold.On(lab.Replica);
        await lab.ReceiveAsync(message);
        await lab.FollowAsync(_leader, _term, [3]);
        await lab.FollowAsync(_leader, _term);
        var read = lab.Replica.ReadStaleAsync();
        Assert.False(read.IsCompleted);
        Assert.Null(await ReadAsync(lab, message.InstallSnapshot.Snapshot));
        Assert.True(lab.Replica.Applied < message.InstallSnapshot.Snapshot.Index);

        hold.Dispose();
        await rig.SleepAsync(Rig.Moment);

        Assert.True(read.IsCompleted);
        Assert.Equal(lab.Raft.LastIndex, lab.Replica.Applied);
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_node_takes_the_life_of_the_snapshot_that_replaces_its_own_proposal(bool isSenderBound) =>
        LabReplica.Run(async (rig, lab) =>
        {
            var message = await SnapshotOfAsync(rig, new LabReplica(rig));
            var theirs = IncarnationStamp.IdFrom(4);
            var first = lab.Raft.LastIndex;
            LogEntry[] own = [new(first.Next, new Term(1), EntryKind.NoOp, IncarnationProposals.Encode(~theirs))];
            var append = new AppendEntries(first, Term.Zero, default, own);
            await lab.ReceiveAsync(new Message(_leader, LabReplica.Self, new Term(1), 1, append));
            var life = lab.NewIncarnation(rig.NewDisk());
            lab.Replica.SnapshotInstalled += life.AdoptIdOfSnapshot;
            var stamp = isSenderBound ? IncarnationStamp.Bound(theirs) : IncarnationStamp.Proposed(theirs);
            life.Judge(GroupId.First, message, stamp);
            life.AdoptIdOfSnapshot();
            Assert.Equal(0UL, life.Id);

            await lab.ReceiveAsync(message);

            Assert.Equal(isSenderBound ? theirs : 0, life.Id);
        });

    [Theory]
    [InlineData("receive")]
    [InlineData("read")]
    [InlineData("save")]
    public void A_replica_stops_if_its_disk_fails_in_a_snapshot(string work) => LabReplica.Run(async (rig, receiver) =>
    {
        var source = new LabReplica(rig);
        var message = await SnapshotOfAsync(rig, source);
        await source.FollowAsync(_leader, _term, [3]);
        await source.FollowAsync(_leader, _term);
        var lab = work == "receive" ? receiver : source;
        var faults = 0;
        lab.Replica.Failed += _ => faults++;
        lab.Opening = Task.FromException(new IOException("no file opens"));
        lab.Volume.Faults.NextReadFails = work == "read";

        await (work switch
        {
            "receive" => lab.ReceiveAsync(message),
            "read" => ReadAsync(lab, message.InstallSnapshot.Snapshot),
            _ => ReadAsync(lab, new(lab.Replica.Applied, _term)),
        });
        await rig.SleepAsync(Rig.Moment);

        Assert.Equal(1, faults);
        Assert.Equal(0, lab.Disk.OpenFiles);
    });

    private static Task<InstallSnapshot?> ReadAsync(LabReplica lab, SnapshotId snapshot) =>
        ((IReplica)lab.Replica).ReadSnapshotAsync(new SnapshotRequest(snapshot, 0));

    private static async Task<Message> SnapshotOfAsync(Rig rig, LabReplica source)
    {
        await source.StartAsync(members: 3);
        await source.FollowAsync(_leader, _term, [1], [2]);
        await source.FollowAsync(_leader, _term);
        source.Replica.Snapshots.TakeNow();
        await rig.SleepAsync(Rig.Moment);
        var piece = (await ReadAsync(source, source.Raft.Snapshot))!.Value;
        return new(_leader, LabReplica.Self, _term, 1, piece with { Configuration = source.Raft.Configuration });
    }
}
