using System.Runtime.InteropServices;
using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Scheduling;

namespace RaftKv.Server;

// One turn of the loop: the inputs from ReplicaInbox go into the core, and its effects go to ReplicaStorage,
// ReplicaOutbox and ReplicaApplier. Callers wait in PendingProposals and PendingReads. ReplicaSnapshots saves
// snapshots, SnapshotTransfers moves them between members, and SnapshotInstaller restores them.
public sealed partial class Replica<TResult>
{
    StateTracker IReplica.State => State;

    StateTracker IReplicaLoop.State => State;

    ReplicaNotices IReplica.Notices => Notices;

    ReplicaCondition IReplica.Condition => Condition;

    MemberTable IReplica.Members => Members;

    LeadershipPolicy IReplica.Leadership => Leadership;

    BackgroundWork IReplica.Background => Background;

    LogSpill IReplica.Spill => Spill;

    IReplicaDisk IReplica.Disk => Disk;

    bool IReplica.KeepsEntriesForFollower => !MissedEntries.IsSnapshotCheap(_machine.StateBytes, _options)
        && _raft.Followers.Any(each => _raft.ReliesOnThisLeader(each, _peers.WhyUnreachable(each.Id) is null));

    IReplicaOwner IReplicaLoop.Owner => Owner;

    BackgroundWork IReplicaLoop.Background => Background;

    HeldRequests IReplicaLoop.NextTurn => NextTurn;

    void IReplicaLoop.Enqueue(in Input input) => _inbox.Add(input);

    void IReplica.Gone(NodeId server) => _inbox.Add(Input.Gone(server));

    void IReplica.LinkBusy(NodeId peer, Term term)
    {
        _stall.LinkBusy(peer);
        Condition.NoteArrival(term);
        _inbox.Add(Input.LinkBusy(peer, term));
    }

    string? IReplica.DescribeStall(GroupId group) => _stopped ? null : _stall.Describe(group, Now());

    void IReplica.Fail(Exception fault) => Fail(fault);

    void IReplica.Withdraw() => _inbox.Withdraw(_raft);

    void IReplica.TrimLog()
    {
        var canCut = !_stopped && !Snapshots.IsSaving && State.IsConsistent && !Owner.IsWorkerBusy && !Owner.KeepsLog;
        if (canCut && Applied > Snapshots.LastCut.Index && _options.DefaultLimit is { ExceedsPart: true })
            Snapshots.TakeNow();
    }

    void IReplicaLoop.ScheduleTurn() => _inbox.ScheduleTurn();

    void IReplicaLoop.Fail(Exception fault) => Fail(fault);

    void IReplicaLoop.Restored(SnapshotId snapshot)
    {
        Applier.Applied = snapshot.Index;
        SnapshotInstalled?.Invoke();
        _observer?.Restored(snapshot);
        Notices.SnapshotRestored(snapshot);
        _pending.Skipped(snapshot.Index);
        UserCommands?.Submissions.Restored(snapshot);
        _pendingReads.Applied(Applied);
        _inbox.ScheduleTurn();
    }

    private void RunTurn()
    {
        try
        {
            var now = Now();
            _monitor.Begin();
            // Another replica may have stopped in the middle of its turn.
            _effects.Clear();
            _raft.UnappliedBytes = State.IsRestoring ? _installer.UnreadBytes
                : Condition.IsCurrent && Owner.LackOfSpace is null ? 0
                : Math.Max(1, Applier.UnappliedBytes);
            TakeInputs(now);
            Outbox.ReleaseHeldMessages();
            if (_commitNotice.Deadline <= now)
                _raft.Step(now, Input.AnnounceCommit(), _effects);
            _raft.Step(now, Input.BatchEnd, _effects);
            CarryOut(now);
            if (_raft.Role != Role.Leader)
                _pending.Deposed();
            if (!_raft.ExpectsLeader)
                _pendingReads.LeaderLost(_raft.CommitIndex);
            if (UserCommands is { Dropped.IsHeldUpForGood: true })
                _pendingReads.EndAfter(_raft.CommitIndex, new(ReadStatus.Busy, _raft.Leader));
            if (!_raft.AwaitsLeader)
                NextLeader.Release();
            Pacing.TurnEnded(now);
            UserCommands?.Submissions.OfferUnsent();
            NextTurn.Release();
            _silence.TurnEnded();
            _stall.TurnEnded();
            if (Storage.MustMoveLog && !_stopped)
                Storage.MoveLog();
            if (!_stopped)
                Disk.TurnEnded();
            if (!_stopped)
                Condition.TurnEnded(now);
            if (!_stopped)
            {
                CountLogMemory(Snapshots.LogBytes + SnapshotTransfers.QueuedBytes);
                _commitNotice.TurnEnded(now, Owner);
                var deadlineOfCore = Math.Min(_raft.NextDeadline, _raft.HandOverDeadline);
                _inbox.WakeAt(Math.Min(deadlineOfCore, Math.Min(_commitNotice.Deadline, Condition.Deadline)));
                Spill.TurnEnded();
                Notices.TurnEnded();
                if (Assertions.AreOn)
                    CallerAssertions.Check(this, _pendingReads);
            }

            // Call this even after the last turn: the next start may find what it has written.
            _observer?.TurnEnded();
            _monitor.End();
        }
        catch (Exception fault)
        {
            Fail(fault);
        }
    }

    private void TakeInputs(long now)
    {
        if (_inbox.Take() is not { } inputs)
            return;
        foreach (ref readonly var input in CollectionsMarshal.AsSpan(inputs))
        {
            if (input.Kind == InputKind.Persisted)
                Outbox.DurableToken = input.Token;
            _raft.Step(now, input, _effects);
        }

        _monitor.Measure(TurnWork.Inputs, inputs.Count);
        _memory.Return(inputs);
    }

    private void CarryOut(long now)
    {
        do
        {
            Storage.Write(_effects);
            if (_stopped)
                return;
            foreach (var notice in _effects.Notices)
                Notices.Log(notice);
            foreach (var result in _effects.Proposals)
                Decide(result);
            foreach (var result in _effects.Transfers)
                _transfers.Decide(result.ProposalNumber, result.Status);
            foreach (var result in _effects.Reads)
                DecideRead(result);
            // A callback may have disposed this replica.
            if (_stopped)
                return;
            foreach (ref readonly var message in CollectionsMarshal.AsSpan(_effects.Messages))
            {
                if (!IsWithheld(message.Message))
                    Outbox.SendOrHold(message);
            }

            if (_effects.Restore is { } snapshot)
                _installer.Start(snapshot);
            SnapshotTransfers.Start(_effects);
            Spill.Start(_effects);
            _effects.Clear();
            _monitor.Measure(TurnWork.Effects);
            Traces?.Observe(_raft);
            var before = Applied;
            if (Applier.ApplyCommitted() && Applied > before)
                _raft.Step(now, Input.Applied(Applied), _effects);
            if (State.IsConsistent)
                _pendingReads.Applied(Applied);
            _monitor.Measure(TurnWork.Reads);
        }
        while (!_effects.IsEmpty);
    }

    /// <summary>A follower without memory drops entries and snapshots, but even reading them could end it.</summary>
    private bool IsWithheld(in Message message) => Owner.IsLeftBehind(message.To)
        && (message.Kind == MessageKind.InstallSnapshot
            || (message.Kind == MessageKind.AppendEntries && !message.AppendEntries.Entries.IsEmpty));

    private void CountLogMemory(long bytes)
    {
        Owner.CountLogMemory(bytes);
        _options.Limit?.Count(bytes);
    }

    private void Decide(in ProposalResult result)
    {
        Traces?.Decide(result, _raft);
        _pending.Decide(result, _raft.Leader);
        UserCommands?.Placer.Decide(result);
    }

    private void DecideRead(in ReadResult result)
    {
        _observer?.ReadDecided(result);
        _pendingReads.Decide(result, _raft.Leader);
    }
}
