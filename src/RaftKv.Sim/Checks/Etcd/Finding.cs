namespace RaftKv.Sim.Checks.Etcd;

/// <summary>A broken promise.</summary>
/// <param name="Ticks">When the wrong answer arrived.</param>
/// <param name="Property">One of <see cref="EtcdProperties"/>.</param>
/// <param name="Details">The call, its answer, and what contradicts it.</param>
internal sealed record Finding(long Ticks, string Property, string Details);
