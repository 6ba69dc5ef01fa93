using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Microsoft.Extensions.Logging.Abstractions;
using RaftKv.Hosting.Sockets;
using RaftKv.Rpc;
using Xunit;

namespace RaftKv.SystemTests.Node;

/// <summary>Among intermediate CAs of one root, the nearest issuer in a CA file decides who a peer is.</summary>
public sealed class TrustAnchorTests : IDisposable
{
    private readonly CompanyCertificates _company = new();

    public TrustAnchorTests()
    {
        _company.Issue("top", null);
        foreach (var authority in (string[])["nodes", "clients", "printers"])
            _company.Issue(authority, "top");
        _company.Issue("renewed", "top", editionOf: "clients");
        _company.Issue("team", "clients");
        _company.Issue("old", "clients", days: -1);
        _company.Issue("a.node", "nodes");
        _company.Issue("a.client", "clients");
        _company.Issue("a.colleague", "team");
        _company.Issue("a.printer", "printers");
        _company.Issue("an.expired", "clients", days: -1);
        _company.Issue("an.orphan", "old");
        _company.Issue("a.misprint", "nodes", signer: "printers");
        _company.Issue("a.child", "a.node");
    }

    public void Dispose() => _company.Dispose();

    [Theory]
    [InlineData("nodes", "a.node", "member")]
    [InlineData("nodes", "a.node nodes top", "member")]
    [InlineData("nodes top", "a.node nodes", "member")]
    [InlineData("top", "a.node nodes", "member")]
    [InlineData("nodes", "a.client", "client")]
    [InlineData("nodes top", "a.client clients", "client")]
    [InlineData("top", "a.client", "client")]
    [InlineData("nodes top", "a.client renewed", "client")]
    [InlineData("nodes", "a.client renewed", "client")]
    [InlineData("nodes top", "a.colleague team clients", "client")]
    [InlineData("nodes", "a.printer printers top", "is not among the trusted CAs")]
    [InlineData("nodes", "an.expired", "is refused: it has expired")]
    [InlineData("nodes", "an.orphan old", "its issuer (CN=old) has expired")]
    [InlineData("nodes", "a.misprint", "is refused")]
    [InlineData("nodes top", "a.misprint nodes", "is refused")]
    [InlineData("nodes", "a.child a.node", "is refused")]
    public async Task A_node_judges_a_peer(string caFile, string shown, string expected)
    {
        var (server, _) = await ShakeHandsAsync(
            _company.Files(caFile, "a.node nodes", "clients"), _company.Files("nodes", shown));
        var verdict = server.Peer.Name is null ? server.Problem ?? "is refused by the TLS library"
            : server.Peer.IsMember ? "member" : "client";
        if (expected is "member" or "client")
            Assert.Equal(expected, verdict);
        else
            Assert.Contains(expected, verdict, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("nodes namesake", "a.twin", "member")]
    [InlineData("namesake nodes", "a.twin", "member")]
    [InlineData("namesake nodes", "a.node", "member")]
    [InlineData("lapsed nodes", "a.node", "member")]
    [InlineData("lapsed nodes", "a.node lapsed", "member")]
    [InlineData("top", "a.node lapsed nodes", "member")]
    [InlineData("nodes", "a.stranger", "is refused")]
    [InlineData("nodes impostor", "a.client", "client")]
    [InlineData("top impostor", "a.client renewed", "client")]
    [InlineData("top impostor", "a.colleague team clients", "client")]
    [InlineData("top impostor", "an.orphan old renewed", "is refused")]
    [InlineData("nodes", "a.jack", "client")]
    [InlineData("nodes", "a.server", "is refused")]
    [InlineData("nodes", "a.newcomer second cross", "member")]
    public Task A_node_tries_each_authority_of_a_name(string caFile, string shown, string expected)
    {
        _company.Issue("namesake", null, subject: "nodes");
        _company.Issue("a.twin", "namesake");
        _company.Issue("lapsed", "top", days: -1, editionOf: "nodes");
        _company.Issue("unknown", null, subject: "nodes");
        _company.Issue("a.stranger", "unknown");
        _company.Issue("impostor", null, subject: "clients");
        _company.Issue("a.jack", "clients", usage: "2.5.29.37.0");
        _company.Issue("a.server", "clients", usage: CertificateFit.ServerAuth);
        _company.Issue("second", null);
        _company.Issue("cross", "nodes", editionOf: "second");
        _company.Issue("a.newcomer", "second");
        return A_node_judges_a_peer(caFile, shown, expected);
    }

    [Fact]
    public async Task A_node_takes_no_client_for_the_server_that_it_dials()
    {
        var (_, dialler) = await ShakeHandsAsync(
            _company.Files("top", "a.client clients"), _company.Files("top", "a.node nodes", "clients"));
        Assert.EndsWith("it is the certificate of a client", dialler.Problem, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("nodes top", "clients top", "have the same CA (CN=top)")]
    [InlineData("nodes clients", "renewed", "have the same CA (CN=clients)")]
    [InlineData("top", "nodes", "is the certificate of a client")]
    [InlineData("printers", "top", "is the certificate of a client")]
    public void A_node_does_not_start_with_files_that_leave_a_doubt(string caFile, string clientCaFile, string why)
    {
        var files = _company.Files(caFile, "a.node nodes", clientCaFile);
        var refusal = Assert.Throws<IOException>(() => new TlsCredentials(files, NullLogger.Instance, isNode: true));
        Assert.Contains(why, refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void The_first_expiry_is_that_of_a_certificate_in_use()
    {
        _company.Issue("short", "top", days: 5);
        _company.Issue("a.late", "short");
        var files = _company.Files("short old", "a.late", "team");
        var credentials = new TlsCredentials(files, NullLogger.Instance, isNode: true);
        var (file, at) = credentials.Current().Ends.MinBy(e => e.At)!;
        Assert.Equal((files.CaFile, 4), (file, (at - DateTimeOffset.UtcNow).Days));
    }

    private static async Task<(TlsHandshake Server, TlsHandshake Client)> ShakeHandsAsync(
        TlsOptions serverFiles, TlsOptions clientFiles)
    {
        var server = new TlsCredentials(serverFiles, NullLogger.Instance).CreateHandshake();
        var client = new TlsCredentials(clientFiles, NullLogger.Instance).CreateHandshake();
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var dialled = new TcpClient();
        await dialled.ConnectAsync((IPEndPoint)listener.LocalEndpoint);
        using var accepted = await listener.AcceptTcpClientAsync();
        await using var serving = new SslStream(accepted.GetStream());
        await using var dialling = new SslStream(dialled.GetStream());
        await Task.WhenAll(
            EndAsync(serving.AuthenticateAsServerAsync(server.ServerOptions()), accepted),
            EndAsync(dialling.AuthenticateAsClientAsync(client.ClientOptions("127.0.0.1")), dialled));
        return (server, client);

        static async Task EndAsync(Task handshake, TcpClient connection)
        {
            try
            {
                await handshake;
            }
            catch (Exception refused) when (refused is AuthenticationException or IOException)
            {
                connection.Dispose();
            }
        }
    }
}
