using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>What all hosts of one seed have in common.</summary>
internal sealed record HostContext(SimWorld World, ProgramOptions Options, FaultSettings Faults)
{
    /// <summary>Whether nothing breaks in this seed, neither by chance nor by a script.</summary>
    public bool IsCalm => Faults.IsCalm && Options.Script is null;
}
