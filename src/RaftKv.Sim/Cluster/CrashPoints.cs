using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Sim.World;
using RaftKv.Storage;

namespace RaftKv.Sim;

/// <summary>
/// Opens what a power loss would leave of a running server's disk, whenever its files have changed their names. A real
/// crash would have to strike before the next flush or snapshot hides a missing file.
/// </summary>
internal sealed class CrashPoints(SimWorld world, Machine machine, KvServer server)
{
    private const string Property = "durable state survives";

    /// <summary>A check reads the whole log, so each start of a server gets only a few.</summary>
    private const int MostChecks = 6;

    private readonly IDecisions _choose = world.Decisions.Stream(Concern.Crash, lane: int.MaxValue - machine.Id);
    private int _nameChanges = machine.Disk.Volume.NameChanges;
    private int _checks;

    public void Check()
    {
        var volume = machine.Disk.Volume;
        if (volume.NameChanges == _nameChanges || _checks == MostChecks)
            return;
        _nameChanges = volume.NameChanges;
        _checks++;

        // Faults must not aim at the moments of this start.
        var listener = Moments.Listener;
        Moments.Listener = null;
        var opening = OpenAsync(new ReadOnlyDisk(volume.AfterPowerLoss(_choose)));
        Moments.Listener = listener;
        if (!opening.IsCompleted)
            throw new InvalidOperationException("The storage waits for something other than its disk.");
        if (opening.Exception?.InnerException is { } refusal)
            throw Broken($"could not start: {refusal.Message}");
        Compare(opening.GetAwaiter().GetResult(), server.Replica.Raft);
    }

    private async Task<RecoveredState> OpenAsync(IDisk disk)
    {
        var options = server.Node.Options;
        var owner = new StorageIdentity(options.ClusterId, options.Id);
        using var storage = await NodeStorage.OpenAsync(disk, options.Storage, owner, isNew: false);
        var stored = options.StoredAs(server.Group, server.Replica.Raft.Id);
        return (await storage.OpenGroupAsync(stored, FirstStart.Refused)).State;
    }

    private void Compare(RecoveredState found, Raft raft)
    {
        var durable = raft.DurableHardState;
        var hasLostVote = durable.VotedFor != NodeId.None && found.HardState.VotedFor != durable.VotedFor;
        if (found.HardState.Term < durable.Term || (found.HardState.Term == durable.Term && hasLostVote))
            throw Broken($"would have {found.HardState}, but {durable} is durable");
        var last = found.Entries.Count == 0 ? found.Snapshot.Index : found.Entries[^1].Index;
        if (last < raft.DurableIndex)
            throw Broken($"would have entries up to {last}, but {raft.DurableIndex} is durable");
    }

    private InvariantViolationException Broken(string problem) =>
        new(Property, $"after a power loss at this moment, {machine.Address} {problem}");
}
