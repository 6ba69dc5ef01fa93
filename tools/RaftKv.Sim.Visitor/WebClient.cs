using System.Security.Cryptography.X509Certificates;

namespace RaftKv.Sim.Visitor;

/// <summary>A client of the HTTP pages or of the etcd port. Each attempt goes to the next node.</summary>
internal sealed class WebClient : IDisposable
{
    private readonly HttpClient _http;
    private readonly string _scheme;
    private readonly int _port;
    private int _attempts;

    /// <param name="port">The port of the nodes.</param>
    /// <param name="user">The name in the client's certificate; null: no TLS.</param>
    public WebClient(int port, string? user = null)
    {
        (_port, _scheme) = (port, user is null ? "http" : "https");
        var handler = new SocketsHttpHandler { UseProxy = false };
        if (user is not null)
        {
            var policy = new X509ChainPolicy
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                RevocationMode = X509RevocationMode.NoCheck,
            };
            policy.CustomTrustStore.ImportFromPemFile(Certificates.Of("ca"));
            handler.SslOptions.CertificateChainPolicy = policy;
            handler.SslOptions.ClientCertificates =
                [X509Certificate2.CreateFromPemFile(Certificates.Of(user), Certificates.KeyOf(user))];
        }

        _http = new HttpClient(handler);
    }

    /// <summary>Repeats a request until its answer is final.</summary>
    /// <param name="path">The path of the request.</param>
    /// <param name="create">Makes the request for an address.</param>
    /// <param name="judge">Checks the answer. Returns why the request must be repeated, or null.</param>
    /// <param name="host">The only node to ask; null: all in turn.</param>
    public Task AskAsync(
        string path, Func<Uri, HttpRequestMessage> create,
        Func<HttpResponseMessage, CancellationToken, Task<string?>> judge, string? host = null) =>
        Promise.EventuallyAsync(path, async _ =>
        {
            var node = host ?? VisitedCluster.Hosts[_attempts++ % VisitedCluster.Hosts.Count];
            using var patience = new CancellationTokenSource(TimeSpan.FromSeconds(4));
            try
            {
                using var request = create(new Uri($"{_scheme}://{node}:{_port}{path}"));
                using var answer = await _http.SendAsync(
                    request, HttpCompletionOption.ResponseHeadersRead, patience.Token);
                return await judge(answer, patience.Token);
            }
            catch (Exception failure) when (
                failure is HttpRequestException or IOException or OperationCanceledException)
            {
                return $"{node}: {failure.GetBaseException().Message}";
            }
        });

    public void Dispose() => _http.Dispose();
}
