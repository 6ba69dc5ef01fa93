using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Cluster;

/// <summary>
/// Reads a copy of a server's disk when its snapshot or its last term has changed, and all is flushed. A restart must
/// yield exactly its log. A real crash would have to strike before the next snapshot hides a wrong entry.
/// </summary>
internal sealed class RestartCheck(SimWorld world, Machine machine, KvServer server, ClusterChecks checks)
{
    public const string Property = "a restart yields the same log and state";

    private readonly IDecisions _choose = world.Decisions.Stream(Lanes.Cluster.RestartChecks);
    private readonly Raft _raft = server.Replica.Raft;
    private SnapshotId _snapshot = server.Replica.Raft.Snapshot;
    private Term _lastTerm = server.Replica.Raft.Log.LastTerm;
    private int _snapshots;

    private bool IsFlushed =>
        _raft.DurableIndex == _raft.LastIndex && _raft.DurableHardState == new HardState(_raft.Term, _raft.VotedFor);

    public void TurnEnded()
    {
        var hasNewSnapshot = _raft.Snapshot != _snapshot;
        var hasChanged = hasNewSnapshot || _raft.Log.LastTerm != _lastTerm;
        if (!hasChanged || !IsFlushed || server.Replica.IsStopped || machine.LostLogIn == machine.Host.Generation)
            return;
        _snapshot = _raft.Snapshot;
        _lastTerm = _raft.Log.LastTerm;
        if (hasNewSnapshot)
            _snapshots++;
        try
        {
            // Some seeds take a snapshot every few entries, and a whole state is dear.
            Compare(restoresState: hasNewSnapshot && int.IsPow2(_snapshots));
        }
        catch (IOException refusal)
        {
            throw Broken($"could not start: {refusal.Message}");
        }
    }

    private void Compare(bool restoresState)
    {
        var store = restoresState ? new KvStateMachine(new KvOptions { Sizes = server.StateMachine.Sizes }) : null;
        var restore = store is null ? null : new ReplicaRestore(store.BeginRestore());
        var found = DiskContent.Read(server, machine.Disk.Volume.AfterPowerLoss(_choose), restore);
        CompareLog(found);
        if (store is null || restore is not { HasConfiguration: true })
            return;
        var index = found.Snapshot.Index;
        if (index >= _raft.Snapshot.Index && !restore.Configuration.EqualsWithNotes(_raft.ConfigurationAt(index)))
            throw Broken($"would have the members {restore.Configuration} at entry {index}");
        var state = ReplicaState.Of(store);
        if (checks.StateAt(index) is { } expected && state != expected)
            throw Broken($"would differ at entry {index} in {state.DifferenceFrom(expected)}");
    }

    private void CompareLog(RecoveredState found)
    {
        var log = _raft.Log;
        if (found.HardState != _raft.DurableHardState)
            throw Broken($"would have {found.HardState} instead of {_raft.DurableHardState}");
        var last = found.Entries is [.., var entry] ? new SnapshotId(entry.Index, entry.Term) : found.Snapshot;
        if (last != new SnapshotId(log.LastIndex, log.LastTerm))
            throw Broken($"would end its log with {last} instead of entry {log.LastIndex} of term {log.LastTerm}");
        foreach (var stored in found.Entries.Where(each => each.Index >= log.FirstIndex))
        {
            var own = log[stored.Index];
            if (stored.Term != own.Term || stored.Kind != own.Kind || !stored.Data.Span.SequenceEqual(own.Data.Span))
                throw Broken($"would have another entry {stored.Index}, of term {stored.Term}");
        }
    }

    private InvariantViolationException Broken(string problem) =>
        new(Property, $"after a power loss at this moment, {machine.Address} in {server.Group} {problem}");
}
