using RaftKv.Platform;

namespace RaftKv.Sim.Clients;

/// <summary>
/// The network of a client outside the servers' own. It reaches only a load balancer, which gives each new connection
/// to the next server.
/// </summary>
internal sealed class BalancedNetwork(INetwork network, IReadOnlyList<string> servers) : INetwork
{
    public const string Address = "balancer:1";

    private int _connections;

    public IDisposable Listen(string address, Action<IConnection> accept) => network.Listen(address, accept);

    public ValueTask<ConnectResult> ConnectAsync(string address, CancellationToken cancellationToken) =>
        address == Address
            ? network.ConnectAsync(servers[_connections++ % servers.Count], cancellationToken)
            : new(new ConnectResult(null, "no route to the host"));
}
