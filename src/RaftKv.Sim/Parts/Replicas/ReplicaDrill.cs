using RaftKv.Consensus;
using RaftKv.Server;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Checks what a replica adds to its core: which messages wait for the disk, when followers learn of a commit, how long
/// the log and a turn may get, and what callers get at its end. Raft's retries would hide a mistake in each.
/// </summary>
internal sealed class ReplicaDrill(Rig rig)
{
    /// <summary>With the 64 bytes that the manual counts for each entry, a command takes 100 of the log.</summary>
    private const int CommandBytes = 36;
    private const int EntryBytes = 100;

    private static readonly NodeId _leader = new(2);
    private static readonly Term _term = new(1);

    public async Task RunAsync()
    {
        Func<LabReplica, Task>[] parts = [HoldRepliesAsync, AnnounceAsync, TakeSnapshotsAsync, FillLogAsync];
        foreach (var part in parts)
        {
            var lab = new LabReplica(rig);
            await part(lab);
            await StopAsync(lab.Replica);
        }

        await KeepTimeAsync();
    }

    private async Task HoldRepliesAsync(LabReplica lab)
    {
        await lab.StartAsync(members: 3);
        lab.Replica.MaxCommandBytes = CommandBytes;
        lab.Disk.Volume.Faults.FlushesHangUntilTicks = (rig.Now + Rig.Moment).Ticks;
        var began = rig.Now;
        await lab.FollowAsync(_leader, _term, new byte[CommandBytes]);
        var candidates = new HashSet<NodeId>();
        for (var messages = 0; messages < 6; messages++)
        {
            await lab.FollowAsync(_leader, _term);
            var candidate = new NodeId(rig.Any(2, 3));
            candidates.Add(candidate);
            var request = new RequestVote(default, default, IsTransfer: true);
            await lab.ReceiveAsync(new Message(candidate, LabReplica.Self, _term, 1, request));
        }

        rig.Equal("the age of a flush", lab.Replica.Storage.FlushAge, rig.Now - began);
        rig.Equal("the number of replies before it ends", lab.Sent.Count, 0);
        await rig.SleepAsync(Rig.Moment);
        rig.Equal("the number of votes", lab.Sent.Count(sent => sent.Kind == MessageKind.VoteReply), candidates.Count);
        rig.Between("that of other replies", lab.Sent.Count - candidates.Count, 1, 2);

        var last = lab.Raft.LastIndex;
        var wrong = rig.Any(new byte[CommandBytes + 1], [LabReplica.Unreadable]);
        rig.Lines.Clear();
        await lab.FollowAsync(_leader, _term, [1], wrong);
        rig.Equal("the log's end after a wrong command", lab.Raft.LastIndex, last);
        rig.Says("the warning", string.Concat(rig.Lines), $"from {_leader}: entry {last + 2}");
        await rig.RefusesAsync<ArgumentException>("", () => lab.Replica.ProposeAsync(wrong));
        rig.Equal("the named leader", (await lab.Replica.ProposeAsync(new byte[CommandBytes])).Leader, _leader);
        await ApplyInTurnsAsync(lab);
    }

    /// <summary>A turn may take a tenth of the heartbeat interval, and applies no further entry after half.</summary>
    private async Task ApplyInTurnsAsync(LabReplica lab)
    {
        var perTurn = rig.Any(1, 2, 4);
        var turns = new HashSet<long>();
        lab.Applying = () =>
        {
            turns.Add(rig.World.Scheduler.EventCount);
            rig.Host.Time.Skip((lab.Raft.Options.HeartbeatInterval / 20 / perTurn) + Rig.Ms(1));
        };
        await lab.FollowAsync(_leader, _term, [1], [2], [3], [4]);
        await lab.FollowAsync(_leader, _term);
        await rig.SleepAsync(Rig.Moment);
        rig.Equal("the number of turns for four entries", turns.Count, 4 / perTurn);
    }

    private async Task AnnounceAsync(LabReplica lab)
    {
        await lab.StartAsync(members: 3);
        await lab.LeadAsync();
        for (var writes = 0; writes < 3; writes++)
        {
            foreach (var follower in rig.Any<int[]>([2, 3], [3, 2]))
            {
                await lab.AcknowledgeAsync(follower);
                var notices =
                    lab.Sent.Where(sent => sent.To.Value == follower && sent.Kind == MessageKind.AppendEntries);
                rig.Equal(
                    "the notices of a commit",
                    notices.Count(sent => sent.AppendEntries.Commit == lab.Raft.LastIndex),
                    1);
            }

            _ = lab.Replica.ProposeAsync(new byte[1]);
            await rig.SleepAsync(Rig.Ms(5));
        }

        var appends = lab.Sent.LongCount(sent => sent.Kind == MessageKind.AppendEntries);
        rig.Equal("the counted messages", lab.Replica.Outbox.AppendEntriesSent, appends);
    }

    private async Task TakeSnapshotsAsync(LabReplica lab)
    {
        var entries = rig.Any(2, 5);
        lab.CanCutChanges = rig.OneIn(2);
        lab.StateBytes = ((2 * entries * EntryBytes) - rig.Any(0, 100)) * (lab.CanCutChanges ? 16 : 1);
        await lab.StartAsync(members: 3, options => options with { SnapshotEveryBytes = 1, SnapshotLogPercent = 50 });
        await RequirePeriodAsync(lab, entries);
    }

    /// <summary>Ends with a snapshot of all entries.</summary>
    private async Task RequirePeriodAsync(LabReplica lab, int entries)
    {
        var cuts = new List<LogIndex>();
        for (var writes = 0; writes < 3 * entries && cuts.Count < 2; writes++)
        {
            await lab.FollowAsync(_leader, _term, new byte[CommandBytes]);
            await lab.FollowAsync(_leader, _term);
            if (lab.Raft.Snapshot.Index == lab.Raft.LastIndex)
                cuts.Add(lab.Raft.LastIndex);
        }

        rig.Equal("the entries between two snapshots", cuts is [var one, var next] ? next - one : 0, (long)entries);
    }

    /// <summary>
    /// While a snapshot makes no progress, a leader's log may take two thirds of its limit, a follower's five fourths.
    /// </summary>
    private async Task FillLogAsync(LabReplica lab)
    {
        const int MostEntries = 12;
        const int MostBytes = MostEntries * EntryBytes;
        await lab.StartAsync(members: 2, options => options with { MaxLogBytes = MostBytes, TrailingEntries = 0 });
        await RequirePeriodAsync(lab, MostEntries / 2);
        var opening = new TaskCompletionSource();
        lab.Opening = opening.Task;
        var leads = rig.OneIn(2);
        if (leads)
            await lab.LeadAsync();
        for (var writes = 0; writes < 2 * MostEntries; writes++)
            await WriteAsync();
        var full = leads ? MostBytes * 2 / 3 : MostBytes * 5 / 4;
        rig.Between("the memory of a full log", lab.Replica.Snapshots.LogBytes, full, full + EntryBytes - 1);

        if (!leads)
        {
            lab.Sent.Clear();
            await lab.FollowAsync(_leader, _term);
            rig.Equal("the replies to a heartbeat while the log is full", lab.Sent.Count, 1);
        }

        opening.SetResult();
        await rig.SleepAsync(Rig.Moment);
        var last = lab.Raft.LastIndex;
        await WriteAsync();
        rig.Equal("the log's end after the snapshot", lab.Raft.LastIndex, last.Next);

        async Task WriteAsync()
        {
            await (leads ? lab.AcknowledgeAsync(2) : lab.FollowAsync(_leader, _term, new byte[CommandBytes]));
            _ = lab.Replica.ProposeAsync(new byte[CommandBytes]);
            await rig.SleepAsync(Rig.Ms(5));
        }
    }

    /// <summary>No call may wait for a replica that has stopped, whether the core has seen it or not.</summary>
    private async Task StopAsync(Replica<int> replica)
    {
        var faults = 0;
        replica.Failed += _ => faults++;
        var calls = Call();
        await rig.SleepAsync(Rig.Ms(5));
        calls.AddRange(Call());
        rig.Lines.Clear();
        replica.Fail(new IOException("first"));
        replica.Fail(new IOException("second"));
        calls.AddRange(Call());
        await rig.SleepAsync(Rig.Ms(5));
        rig.Equal("the first call that still waits", calls.FindIndex(call => !call.IsCompleted), -1);
        rig.Equal("the number of reported faults", faults, 1);
        rig.Says("the log of a fault", $"{rig.Lines.SingleOrDefault()}", "first");
        rig.Equal("a stale read", (await replica.ReadStaleAsync()).Status, ReadStatus.NoLeader);
        rig.Says("the answer to a proposal", (await replica.ProposeAsync(new byte[1])).Reason, "first");

        List<Task> Call() =>
        [
            replica.ProposeAsync(new byte[1]), replica.QueryAsync(default), replica.TransferAsync(),
            replica.ChangeMembershipAsync([new(MemberChangeKind.AddLearner, new NodeId(4), "n4")]),
        ];
    }

    /// <summary>The log's time runs with a leader's clock, from the latest time that this leader has applied.</summary>
    private async Task KeepTimeAsync()
    {
        var clock = new ClusterClock(rig.Platform.Time);
        var term = Term.Zero;
        var expectedMs = 0L;
        for (var steps = 0; steps < 8; steps++)
        {
            var isElected = steps == 0 || rig.OneIn(4);
            var appliedMs = Math.Max(0, expectedMs + rig.Any(-5, 0, 20));
            term = isElected ? term.Next : term;
            expectedMs = isElected ? appliedMs : Math.Max(expectedMs, appliedMs);
            rig.Equal("the time of a command", clock.Now(term, appliedMs), expectedMs);
            await rig.SleepAsync(Rig.Ms(7));
            expectedMs += 7;
        }
    }
}
