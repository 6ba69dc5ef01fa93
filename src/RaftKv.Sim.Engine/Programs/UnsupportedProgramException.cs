namespace RaftKv.Sim.Programs;

/// <summary>A program needs something that the simulator does not have.</summary>
internal sealed class UnsupportedProgramException(string message) : Exception(message);
