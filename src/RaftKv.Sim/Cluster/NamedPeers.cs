using System.Security.Cryptography.X509Certificates;
using RaftKv.Platform;
using RaftKv.Rpc;
using RaftKv.Startup;

namespace RaftKv.Sim.Cluster;

/// <summary>A network on which each peer has a certificate.</summary>
/// <param name="network">The network. If it has certificates, too, a member needs the right of both.</param>
/// <param name="mayBeServer">Whether the host with an address may act as a member now.</param>
/// <param name="nameOf">The name in the certificate of a host; null: certificates have none.</param>
internal sealed class NamedPeers(INetwork network, Func<string, bool> mayBeServer, Func<string, string>? nameOf = null)
    : INetwork
{
    /// <summary>
    /// One CA serves members and clients. Each machine for nodes has a server certificate with its name, and may act as
    /// a member only while the receiver knows a member at that address.
    /// </summary>
    public NamedPeers(INetwork network, MemberAddresses members, Func<string, bool> isServer)
        : this(network, address => isServer(address) && members.Any(address.Equals))
    {
    }

    public IDisposable Listen(string address, Action<IConnection> accept) => network.Listen(
        address, connection => accept(new Accepted(connection, mayBeServer, NameAt(connection.RemoteAddress))));

    public ValueTask<ConnectResult> ConnectAsync(string address, CancellationToken cancellationToken) =>
        network.ConnectAsync(address, cancellationToken);

    /// <summary>Reads a host's name as from a real certificate. Another part of each subject says "root".</summary>
    private string? NameAt(string address)
    {
        if (nameOf is null)
            return null;
        var subject = new X500DistinguishedNameBuilder();
        subject.AddOrganizationalUnitName("root");
        subject.AddCommonName(nameOf(address));
        subject.AddCountryOrRegion("NZ");
        return CommonName.Of(subject.Build());
    }

    private sealed class Accepted(IConnection connection, Func<string, bool> mayBeServer, string? name) : IConnection
    {
        public string RemoteAddress => connection.RemoteAddress;

        public bool MayBeServer => field = field || (connection.MayBeServer && mayBeServer(RemoteAddress));

        public bool IsVerified => true;

        public string? PeerName => name ?? connection.PeerName;

        public int UnsentBytes => connection.UnsentBytes;

        public void Start(IConnectionHandler handler) => connection.Start(handler);

        public bool Send(ReadOnlySpan<byte> frames) => connection.Send(frames);

        public void Dispose() => connection.Dispose();
    }
}
