namespace RaftKv.Consensus;

/// <summary>The promises for a <see cref="Lease"/> that a host has stored. Without them, it gives none.</summary>
/// <param name="Earlier">The longest promise that the server may have given just before this start.</param>
/// <param name="Durable">The longest promise that the next start will keep.</param>
internal readonly record struct StoredPromises(TimeSpan Earlier, TimeSpan Durable);
