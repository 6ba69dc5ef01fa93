using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients.Etcd;

/// <summary>The ports at which the members of a cluster serve the etcd API.</summary>
internal interface IEtcdPorts
{
    /// <summary>The hosts of the members.</summary>
    IReadOnlyList<SimNode> Hosts { get; }

    /// <inheritdoc cref="Settings.EtcdSettings.SendsBursts"/>
    bool GetsBursts { get; }

    /// <summary>Begins to serve a call.</summary>
    /// <returns>Null if no process listens.</returns>
    ServedCall? Accept(ClientCall client, byte[] request);
}
