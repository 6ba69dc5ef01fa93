using RaftKv.Node.Commands;
using RaftKv.Node.Startup;
using RaftKv.Rpc;

namespace RaftKv.Rigs;

/// <summary>A set of certificates for this machine in a temporary directory.</summary>
internal sealed class TestCertificates : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    public TestCertificates(int ageDays = 0, params string[] hosts)
    {
        Set = new CertificateDirectory(_directory.Path, new EarlierClock(ageDays));
        Set.Create(hosts.Length > 0 ? hosts : CertsCommand.LocalHosts, ["client"]);
    }

    public CertificateDirectory Set { get; }

    public TlsOptions Nodes => Set.ForNodes;

    public TlsOptions Clients => Set.ForClients();

    /// <summary>Replaces the nodes' certificate and the authority of the clients, but not that of the nodes.</summary>
    public void ReplaceBy(TestCertificates next)
    {
        File.Copy(next.Nodes.CertFile, Nodes.CertFile, overwrite: true);
        File.Copy(next.Nodes.KeyFile, Nodes.KeyFile, overwrite: true);
        File.Copy(next.Nodes.ClientCaFile, Nodes.ClientCaFile, overwrite: true);
    }

    public void Dispose() => _directory.Dispose();

    private sealed class EarlierClock(int days) : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => DateTimeOffset.UtcNow.AddDays(-days);
    }
}
