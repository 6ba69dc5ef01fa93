using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Server;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Cluster;

/// <summary>
/// Opens what a power loss would leave of a running server's disk, whenever its files have changed their names. A real
/// crash would have to strike before the next flush or snapshot hides a missing file.
/// </summary>
internal sealed class CrashPoints(SimWorld world, Machine machine, KvServer server)
{
    private const string Property = "durable state survives";

    /// <summary>A check reads the whole log, so each start of a server gets only a few.</summary>
    private const int MostChecks = 6;

    private readonly IDecisions _choose = world.Decisions.Stream(Lanes.Cluster.CrashPoints[machine.Id - 1]);
    private int _nameChanges = machine.Disk.Volume.NameChanges;
    private int _checks;

    public void Check()
    {
        if (machine.LostLogIn == machine.Host.Generation)
            return;
        var volume = machine.Disk.Volume;
        if (volume.NameChanges == _nameChanges || _checks == MostChecks)
            return;
        _nameChanges = volume.NameChanges;
        _checks++;

        try
        {
            Compare(DiskContent.Read(server, volume.AfterPowerLoss(_choose), readsSnapshot: false));
        }
        catch (IOException refusal)
        {
            throw Broken($"could not start: {refusal.Message}");
        }
    }

    private void Compare(DiskContent found)
    {
        var raft = server.Replica.Raft;
        var durable = raft.DurableHardState;
        var kept = found.Log.HardState;
        var hasLostVote = durable.VotedFor != NodeId.None && kept.VotedFor != durable.VotedFor;
        if (kept.Term < durable.Term || (kept.Term == durable.Term && hasLostVote))
            throw Broken($"would have {kept}, but {durable} is durable");
        if (found.LastIndex < raft.DurableIndex)
            throw Broken($"would have entries up to {found.LastIndex}, but {raft.DurableIndex} is durable");
    }

    private InvariantViolationException Broken(string problem) =>
        new(Property, $"after a power loss at this moment, {machine.Address} {problem}");
}
