namespace RaftKv.Sim.Programs;

/// <summary>A moment at which a run stands still, so that a user can look at it.</summary>
/// <param name="At">The virtual time. A run that ends earlier stops at its end.</param>
/// <param name="Stop">Gets the time in ticks, and returns when the run may go on.</param>
internal sealed record Breakpoint(TimeSpan At, Action<long> Stop);
