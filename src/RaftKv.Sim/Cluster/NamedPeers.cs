using RaftKv.Maintenance;
using RaftKv.Platform;

namespace RaftKv.Sim;

/// <summary>
/// A network with one CA for members and clients. Each machine for nodes has a server certificate with its name, and
/// may act as a member only while the receiver knows a member at that address.
/// </summary>
internal sealed class NamedPeers(INetwork network, MemberAddresses members, Func<string, bool> isServer) : INetwork
{
    public IDisposable Listen(string address, Action<IConnection> accept) => network.Listen(
        address,
        connection => accept(new Accepted(
            connection, () => isServer(connection.RemoteAddress) && members.Any(connection.RemoteAddress.Equals))));

    public ValueTask<ConnectResult> ConnectAsync(string address, CancellationToken cancellationToken) =>
        network.ConnectAsync(address, cancellationToken);

    private sealed class Accepted(IConnection connection, Func<bool> namesMember) : IConnection
    {
        public string RemoteAddress => connection.RemoteAddress;

        public bool MayBeServer => field = field || namesMember();

        public int UnsentBytes => connection.UnsentBytes;

        public void Start(IConnectionHandler handler) => connection.Start(handler);

        public bool Send(ReadOnlySpan<byte> frames) => connection.Send(frames);

        public void Dispose() => connection.Dispose();
    }
}
