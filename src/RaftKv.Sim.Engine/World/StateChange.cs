namespace RaftKv.Sim.World;

/// <summary>The state that a node has from a moment on.</summary>
/// <param name="TimeTicks">The virtual time, in ticks of 100 ns.</param>
/// <param name="Node">The host.</param>
/// <param name="State">The state.</param>
/// <param name="Part">Which of the host's replicas has the state, if it runs several.</param>
internal readonly record struct StateChange(long TimeTicks, string Node, NodeState State, int Part = 0);
