namespace RaftKv.Torture.Drills;

/// <summary>A run has not come about as planned, so its counts would say nothing about the fault.</summary>
internal sealed class NoVerdictException(string reason) : Exception(reason);
