using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>What all hosts of one seed have in common.</summary>
internal sealed record HostContext(SimWorld World, ProgramOptions Options, FaultSettings Faults)
{
    public Behaviours Behaviours { get; } = Options.Behaviours;

    /// <summary>The framework's fields for all processes of the seed; null: each process has its own.</summary>
    public FrameworkStatics? SharedStatics { get; } = Options.Behaviours.HasCallbacksPerProcess ? null : new();
}
