namespace RaftKv.Sim.Programs;

/// <summary>
/// Ends the blocked code of a process that has ended. It passes through the program's <c>finally</c> blocks, which have
/// no effect on the world any more.
/// </summary>
internal sealed class ProcessEndedException() : Exception("The simulated process has ended.");
