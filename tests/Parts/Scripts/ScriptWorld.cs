using RaftKv.Consensus;
using RaftKv.Sim.Checks;

namespace RaftKv.Parts.Scripts;

/// <summary>The state that the nodes of a script share.</summary>
internal sealed class ScriptWorld
{
    /// <summary>The highest node id.</summary>
    public const int MaxNodes = 9;

    public Transcript Transcript { get; } = new();

    /// <summary>Messages that were sent and have not arrived, in the order in which they were sent.</summary>
    public List<Message> InFlight { get; } = [];

    /// <summary>The checks of a simulated cluster. They run in every script.</summary>
    public ClusterChecks Checks { get; } = new(MaxNodes);

    /// <summary>The state of the state machine at each snapshot.</summary>
    public Dictionary<SnapshotId, ulong> SnapshotStates { get; } = new() { [SnapshotId.None] = 0 };
}
