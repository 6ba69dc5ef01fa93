namespace RaftKv.Sim.World;

/// <summary>
/// An event that comes from outside the cluster: a fault, an operation of a client, or a lost message. A run can be
/// repeated without it.
/// </summary>
/// <param name="Concern">The kind of the source.</param>
/// <param name="Lane">The number of the source among those of its kind.</param>
/// <param name="Number">The number of the incident, counted from 1 for each source.</param>
internal readonly record struct Incident(Concern Concern, int Lane, int Number);
