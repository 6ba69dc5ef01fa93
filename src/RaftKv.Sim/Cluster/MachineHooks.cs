using RaftKv.Platform;
using RaftKv.Startup;

namespace RaftKv.Sim.Cluster;

/// <summary>
/// The changes that faults and workloads make to a machine. They add up in their order, after those of an operator.
/// </summary>
internal sealed class MachineHooks
{
    /// <summary>These change the options at each start of the node.</summary>
    public List<Func<StoreNodeOptions, StoreNodeOptions>> Options { get; } = [];

    /// <summary>These change the network at each start of the node.</summary>
    public List<Func<INetwork, StoreNodeOptions, INetwork>> Networks { get; } = [];

    /// <summary>The other thread of a class begins no job before these tasks have ended.</summary>
    public List<Task> WorkerDelays { get; } = [];

    public StoreNodeOptions Apply(StoreNodeOptions options) => Options.Aggregate(options, (old, hook) => hook(old));

    public INetwork Apply(INetwork network, StoreNodeOptions options) =>
        Networks.Aggregate(network, (old, hook) => hook(old, options));
}
