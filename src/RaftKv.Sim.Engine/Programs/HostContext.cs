using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>What all hosts of one seed have in common.</summary>
internal sealed record HostContext(SimWorld World, ProgramOptions Options, FaultSettings Faults);
