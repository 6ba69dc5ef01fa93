using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using RaftKv.Hosting;
using RaftKv.Hosting.Sockets;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.SystemTests.Node;

/// <summary>Kestrel uses the certificates of the node, and new ones without a restart.</summary>
public sealed class KestrelTlsTests
{
    [Fact]
    public async Task Kestrel_shares_the_certificates_of_a_node()
    {
        using var certificates = new TestCertificates();
        using var directory = new TemporaryDirectory();
        using var machine = new LocalMachine("kestrel", directory.Path, tls: certificates.Nodes);
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().UseKestrelHttpsConfiguration().ConfigureKestrel(kestrel => kestrel.Listen(
            IPAddress.Loopback, 0, listener =>
            {
                listener.Protocols = HttpProtocols.Http1AndHttp2;
                listener.UseHttps(new TlsHandshakeCallbackOptions
                {
                    OnConnection = _ => ValueTask.FromResult(machine.ServerTls!()),
                });
            }));
        await using var server = builder.Build();
        server.Run(context => context.Response.WriteAsync(
            $"{context.Request.Protocol} {context.Connection.ClientCertificate?.Subject}"));
        await server.StartAsync();
        var address = new Uri(server.Urls.Single());

        Assert.Equal("HTTP/2 CN=client", await GetAsync(address, certificates));
        using var next = new TestCertificates();
        await Assert.ThrowsAsync<HttpRequestException>(() => GetAsync(address, next));
        certificates.ReplaceBy(next);
        Assert.Equal("HTTP/2 CN=client", await GetAsync(address, next));
    }

    private static async Task<string> GetAsync(Uri address, TestCertificates certificates)
    {
        using var log = new FakeLogger();
        using var http = new HttpClient(new SocketsHttpHandler
        {
            SslOptions = new TlsCredentials(certificates.Clients, log).CreateHandshake().ClientOptions("127.0.0.1"),
        })
        {
            DefaultRequestVersion = HttpVersion.Version20,
            DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
        return await http.GetStringAsync(address);
    }
}
