using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Logging.Abstractions;
using RaftKv.Hosting.Sockets;
using RaftKv.Node.Commands;
using RaftKv.Node.Startup;
using RaftKv.Rigs;
using RaftKv.Rpc;
using Xunit;

namespace RaftKv.SystemTests.Node;

/// <summary>Which files the commands replace, and which new certificates a running node takes.</summary>
public sealed class CertificateChangeTests : IDisposable
{
    private const string ServerAuth = "1.3.6.1.5.5.7.3.1";
    private const string ClientAuth = "1.3.6.1.5.5.7.3.2";

    private readonly TemporaryDirectory _directory = new();
    private readonly CompanyCertificates _company = new();

    private string Pki => _directory.File("certs");

    public void Dispose()
    {
        _company.Dispose();
        _directory.Dispose();
    }

    [Theory]
    [InlineData("alice.crt alice.key", "--client", "alice")]
    [InlineData("client.crt client.key", "--client", "client")]
    [InlineData("node.crt node.key", "--host", "db2.example")]
    [InlineData("bob.crt bob.key node.crt node.key", "--host", "db1.example", "--client", "bob")]
    [InlineData("client.crt client.key node.crt node.key")]
    public async Task Certs_writes_only_what_it_is_asked_for_and_drops_no_host(string written, params string[] flags)
    {
        await CertsAsync(ExitCode.Good, "--host", "db1.example", "--host", "10.0.0.1");
        var before = Contents();

        await CertsAsync(ExitCode.Good, flags);

        Assert.Equal(written, ChangedSince(before));
        using var node = X509CertificateLoader.LoadCertificateFromFile(Path.Combine(Pki, "node.crt"));
        Assert.True(node.MatchesHostname("db1.example") && node.MatchesHostname("10.0.0.1"));
    }

    [Fact]
    public async Task The_certificate_of_a_client_needs_no_key_of_the_nodes()
    {
        await CertsAsync(ExitCode.Good);
        File.Delete(Path.Combine(Pki, "ca.key"));

        await CertsAsync(ExitCode.Good, "--client", "alice");

        Assert.Contains("alice.crt", Contents().Keys);
    }

    [Theory]
    [InlineData("ca.crt")]
    [InlineData("client-ca.crt")]
    [InlineData("client-ca.key")]
    public async Task Half_an_authority_is_never_replaced(string lost)
    {
        await CertsAsync(ExitCode.Good);
        File.Delete(Path.Combine(Pki, lost));
        var before = Contents();

        Assert.Contains("Put the other one back", await CertsAsync(ExitCode.Usage));

        Assert.Equal("", ChangedSince(before));
    }

    [Fact]
    public async Task A_local_cluster_keeps_the_certificates_that_it_finds()
    {
        await CertsAsync(ExitCode.Good, "--host", "db1.example");
        var before = Contents();

        await new ClusterDirectory("raftkv", _directory.Path)
            .PrepareAsync(1, LoopbackPorts.First(1), null, null, null, tls: true);

        Assert.Equal("", ChangedSince(before));
    }

    [Theory]
    [InlineData("nodes", 100, null, null, null)]
    [InlineData("nodes", 100, null, "10.0.0.9", "does not name this node's host")]
    [InlineData("nodes", 100, ClientAuth, null, "lacks the extended key usage serverAuth")]
    [InlineData("nodes", 100, ServerAuth, null, "lacks the extended key usage clientAuth")]
    [InlineData("nodes", -1, null, null, "has expired")]
    [InlineData("others", 100, null, null, "does not come from CaFile")]
    public void A_node_takes_no_certificate_that_would_cut_it_off(
        string issuer, int days, string? usage, string? host, string? problem)
    {
        var (credentials, files) = Start(days: 100);
        _company.Issue("next.node", issuer, days, usage: usage, host: host);

        Install("next.node", files);

        Assert.Equal(problem is null ? "CN=next.node" : "CN=first.node", SubjectOf(credentials));
        Assert.Contains(problem ?? "", credentials.Problem ?? "");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_node_takes_no_certificate_with_which_a_handshake_fails(bool isForMembers)
    {
        var (credentials, files) = Start(days: 100, isForMembers);
        _company.Issue("next.node", "nodes", signer: "others");
        Install("next.node", files);
        Assert.Equal("CN=first.node", SubjectOf(credentials));
        Assert.Contains($"a handshake with {files.CertFile} fails", credentials.Problem);
    }

    [Theory]
    [InlineData("nodes", null)]
    [InlineData("others", "a handshake that dials a member")]
    public void Each_of_two_certificates_is_tried_only_in_its_own_role(string signer, string? problem)
    {
        _company.Issue("nodes", null);
        _company.Issue("others", null);
        foreach (var step in (string[])["first", "next"])
        {
            _company.Issue($"{step}.node", "nodes", usage: ServerAuth);
            _company.Issue($"{step}.dial", "nodes", usage: ClientAuth, signer: step == "next" ? signer : null);
        }

        var dial = _company.Files("nodes", "first.dial");
        var files = _company.Files("nodes", "first.node");
        files = files with { DialCertFile = dial.CertFile, DialKeyFile = dial.KeyFile };
        var credentials = new TlsCredentials(files, NullLogger.Instance, isNode: true) { IsForMembers = true };
        Install("next.node", files);
        Install("next.dial", dial);
        Assert.Equal(problem is null ? "CN=next.node" : "CN=first.node", SubjectOf(credentials));
        Assert.Contains(problem ?? "", credentials.Problem ?? "");
    }

    [Fact]
    public void A_faulty_renewal_does_not_keep_the_old_authority_of_the_clients()
    {
        using var first = new TestCertificates();
        using var next = new TestCertificates();
        var credentials = new TlsCredentials(first.Nodes, NullLogger.Instance, isNode: true) { IsForMembers = true };
        var before = credentials.Current();
        first.ReplaceBy(next);
        var after = credentials.Current();
        Assert.Equal(before.Own!.TargetCertificate, after.Own!.TargetCertificate);
        Assert.NotEqual(before.Anchors.Clients[0].Thumbprint, after.Anchors.Clients[0].Thumbprint);
        Assert.NotNull(credentials.Problem);
    }

    [Fact]
    public void A_node_keeps_its_certificate_while_the_file_is_empty()
    {
        var (credentials, files) = Start(days: 100);

        File.WriteAllText(files.CertFile, "");

        Assert.Equal("CN=first.node", SubjectOf(credentials));
    }

    [Fact]
    public void A_node_whose_certificate_has_expired_takes_any_other()
    {
        var (credentials, files) = Start(days: -1);
        _company.Issue("next.node", "nodes", usage: ServerAuth);

        Install("next.node", files);

        Assert.Equal("CN=next.node", SubjectOf(credentials));
    }

    [Fact]
    public void The_certificate_for_clients_of_etcd_may_change_its_issuer()
    {
        var (credentials, files) = Start(days: 100, isForMembers: false);
        _company.Issue("next.node", "others", usage: ServerAuth);

        Install("next.node", files);

        Assert.Equal("CN=next.node", SubjectOf(credentials));
    }

    private static string? SubjectOf(TlsCredentials credentials) =>
        credentials.Current().Own?.TargetCertificate.Subject;

    private (TlsCredentials, TlsOptions) Start(int days, bool isForMembers = true)
    {
        _company.Issue("nodes", null);
        _company.Issue("others", null);
        _company.Issue("first.node", "nodes", days);
        var files = _company.Files("nodes", "first.node");
        var credentials = new TlsCredentials(files, NullLogger.Instance, isNode: true)
        {
            Hosts = ["127.0.0.1"],
            IsForMembers = isForMembers,
        };
        return (credentials, files);
    }

    private void Install(string name, TlsOptions files)
    {
        var next = _company.Files("nodes", name);
        File.Copy(next.CertFile, files.CertFile, overwrite: true);
        File.Copy(next.KeyFile, files.KeyFile, overwrite: true);
    }

    private Dictionary<string, string> Contents() =>
        new DirectoryInfo(Pki).GetFiles().ToDictionary(file => file.Name, file => File.ReadAllText(file.FullName));

    private string ChangedSince(Dictionary<string, string> before) =>
        string.Join(' ', Contents().Except(before).Select(file => file.Key).Order(StringComparer.Ordinal));

    private async Task<string> CertsAsync(int exitCode, params string[] flags)
    {
        using var output = new StringWriter();
        Assert.Equal(exitCode, await NodeCommandLine.RunAsync(["certs", Pki, .. flags], output, output));
        return output.ToString();
    }
}
