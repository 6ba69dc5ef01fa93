using RaftKv.Consensus;
using static RaftKv.Sim.Parts.LabCore;

namespace RaftKv.Sim.Parts;

/// <summary>Checks how much a core sends, and when. No invariant forbids too much or too late.</summary>
internal sealed class FlowDrill(Rig rig)
{
    public Task RunAsync()
    {
        ServeReads();
        ForwardReads();
        FillWindow();
        Probe();
        SendSnapshot();
        ReceiveSnapshot();
        return Task.CompletedTask;
    }

    /// <summary>With this drift, a lease lasts for a third of the time-out.</summary>
    private void ServeReads()
    {
        var core = Leader(rig, Options with { LeaseReads = true, ClockDriftBound = 0.5, MaxWaitingReads = 2 }, 2);
        var answers = core.Effects.Reads.Select(read => $"{read.ReadNumber}:{read.Status}:{read.ByLease}");
        core.Pass((LabCore.Timeout / 3) - 1);
        core.Turn(Input.Read(1, byLease: true));
        core.Pass(1);
        var round = core.Raft.Rounds.Last;
        for (var number = 2; number <= 4; number++)
            core.Turn(Input.Read(number, byLease: true));
        core.Receive(new(new(3), core.Raft.Id, core.Raft.Term, 1, default(ReadIndex)));
        rig.Equal("the answer to a follower's read", core.LastTo(3).Kind, MessageKind.ReadIndexReply);
        rig.Equal("the number of open rounds", core.Raft.Rounds.Last - round, 1L);
        core.Acknowledge(2, 2);
        rig.Same("the answers", answers, ["1:Ready:True", "4:Busy:False", "2:Ready:False", "3:Ready:False"]);
    }

    /// <summary>Reads share one question, which a follower repeats after a heartbeat interval.</summary>
    private void ForwardReads()
    {
        var core = new LabCore(rig, Options);
        var questions = core.Effects.Messages.Where(sent => sent.Message.Kind == MessageKind.ReadIndex);
        var wait = Heartbeat - rig.Below(2);
        core.Pass(1);
        core.Turn(Input.Read(1, byLease: false));
        core.Turn(Input.Read(2, byLease: false));
        core.Pass(wait);
        rig.Equal("the number of questions", questions.Count(), wait < Heartbeat ? 1 : 2);
        var index = new LogIndex(rig.Any(0, 3));
        core.Receive(new(new(2), core.Raft.Id, core.Raft.Term, core.LastTo(2).Number, new ReadIndexReply(index)));
        rig.Equal("the commit index after an answer", core.Raft.CommitIndex, index);
    }

    /// <summary>After a quarter of the interval, a write serves as the next heartbeat.</summary>
    private void FillWindow()
    {
        const int Most = 10;
        var core = Leader(rig, Options with { MaxInflightBytes = Most, MaxAppendBytes = Most }, 2);
        var follower = core.Raft.Followers[0];
        var (bytes, single, batched) = rig.Any((4, 3, 2), (5, 2, 1), (6, 2, 2));
        core.Pass((Heartbeat / 4) - rig.Below(2));
        rig.Equal("the next heartbeat", core.Raft.NextDeadline, Heartbeat);
        var round = core.Raft.Rounds.Last;
        for (var writes = 0; writes < 8; writes++)
            core.Turn(Input.Propose(0, new byte[bytes]));
        var beganAt = core.Now < Heartbeat / 4 ? 0 : core.Now;
        rig.Equal("the next heartbeat after writes", core.Raft.NextDeadline, beganAt + Heartbeat);
        rig.Equal("whether the writes have begun a round", core.Raft.Rounds.Last > round, beganAt > 0);
        rig.Equal("the messages that fill a window", follower.InflightAppends, single);
        core.Acknowledge(2);
        rig.Equal("the messages that fill a window again", follower.InflightAppends, batched);
    }

    /// <summary>One rejection shows the end of a follower's log, and two show that it has shrunk.</summary>
    private void Probe()
    {
        var core = Leader(rig, Options);
        var first = core.LastTo(3);
        var hint = new AppendReply(false, new(rig.Any(2, 4)), new(rig.Below(2)));
        core.Reply(first, hint);
        core.Reply(first, hint);
        var agreed = hint.ConflictTerm == Term.Zero ? new LogIndex(1) : hint.Index;
        rig.Equal("the entry before the second probe", core.LastTo(3).AppendEntries.PrevIndex, agreed);
        core.Acknowledge(3);
        core.Turn(Input.Propose(0, default));
        core.Turn(Input.Propose(0, default));
        for (var rejections = 1; rejections <= 2; rejections++)
        {
            core.Reply(core.LastTo(3), hint);
            rig.Equal("whether data is lost", core.Raft.DescribeFollowers()[1].HasLostData, rejections == 2);
        }

        core.Acknowledge(3);
        rig.Require(!core.Raft.DescribeFollowers()[1].HasLostData, "a repaired follower counts as lost");
    }

    /// <summary>The next piece waits only for the rate, a byte for each tick. A repetition waits longer.</summary>
    private void SendSnapshot()
    {
        const int PieceBytes = 100;
        var core = Leader(rig, Options with { SnapshotBytesPerSecond = TimeSpan.TicksPerSecond }, 2, 4);
        var reads = core.Effects.SnapshotReads;
        var snapshot = new SnapshotId(core.Raft.LastIndex, core.Raft.Term);
        core.Turn(Input.Applied(snapshot.Index));
        core.Turn(Input.SnapshotTaken(snapshot, snapshot.Index));
        core.Pass(Heartbeat, 2);
        core.Turn(Input.SnapshotRead(reads[0], new InstallSnapshot(snapshot, 0, 2 * PieceBytes, new byte[PieceBytes])));
        var right = new SnapshotReply(snapshot, PieceBytes, Installed: false);
        var reply = rig.Any(right, right, right with { NextOffset = 0 }, right with { Snapshot = default });
        var isLate = rig.OneIn(3);
        core.Receive(new(new(3), core.Raft.Id, snapshot.Term, isLate ? 1 : reads[0].Number, reply));
        var goesOn = reply == right && !isLate;
        core.Pass((goesOn ? PieceBytes : LabCore.Timeout) - 1, 2);
        rig.Equal("the pieces and the time to the next", (reads.Count, core.Raft.NextDeadline - core.Now), (1, 1L));
        var round = core.Raft.Rounds.Last;
        core.Pass(1);
        rig.Equal("whether a piece comes with a heartbeat", core.Raft.Rounds.Last > round, !goesOn);
        rig.Same("the offsets of the pieces", reads.Select(read => read.Offset), [0, goesOn ? PieceBytes : 0]);
        rig.Equal("whether a piece has a new number", reads[1].Number != reads[0].Number, goesOn);
    }

    /// <summary>The entries after a matching snapshot must stay, because they may be acknowledged.</summary>
    private void ReceiveSnapshot()
    {
        var core = new LabCore(rig, Options);
        var raft = core.Raft;
        var last = raft.LastIndex;
        var snapshot = new SnapshotId(last.Previous, rig.Any(raft.Term, raft.Term, raft.Term.Next));
        var piece = new InstallSnapshot(snapshot, 0, 1, new byte[1], raft.Configuration);
        var message = new Message(new(2), raft.Id, snapshot.Term, 1, piece);
        var expected = snapshot.Term == raft.Term ? last : snapshot.Index;
        core.Receive(message);
        core.Turn(Input.SnapshotStored(message, nextOffset: 1, complete: true));
        rig.Equal("the snapshot and the last entry after it", (raft.Snapshot, raft.LastIndex), (snapshot, expected));
    }
}
