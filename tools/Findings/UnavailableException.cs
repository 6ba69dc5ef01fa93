namespace RaftKv.Findings;

/// <summary>A member of a cluster cannot serve the client just now, for example because it does not lead.</summary>
internal sealed class UnavailableException(string reason) : Exception(reason);
