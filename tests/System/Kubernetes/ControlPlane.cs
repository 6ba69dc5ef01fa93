using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json.Nodes;
using RaftKv.SystemTests.Node;
using Xunit;

namespace RaftKv.SystemTests.Kubernetes;

/// <summary>
/// Kubernetes' API server, controllers and scheduler on loopback, with RaftKv as their etcd. Every program gets the
/// kubeconfig and the home directory of this object, so that none can reach a cluster of the user.
/// </summary>
internal sealed class ControlPlane : IDisposable
{
    private static readonly string _path = Environment.GetEnvironmentVariable("PATH") ?? "";
    private static readonly string[] _needed =
        ["kubectl", "kube-apiserver", "kube-controller-manager", "kube-scheduler"];

    private readonly TemporaryDirectory _directory = new();
    private readonly Stack<IDisposable> _processes = new();
    private readonly SocketsHttpHandler _handler = new() { UseProxy = false };
    private readonly int _port = LoopbackPorts.First(1);
    private readonly string _token = $"{Guid.NewGuid()}";
    private readonly HttpClient _http;

    public ControlPlane() => _http = new HttpClient(_handler)
    {
        BaseAddress = new Uri($"https://127.0.0.1:{_port}/api/v1/"),
        DefaultRequestHeaders = { Authorization = new("Bearer", _token) },
    };

    /// <summary>The folder that has all programs: that of <c>.ci/test-programs</c>, or one in the PATH.</summary>
    public static string? Programs { get; } = _path.Split(Path.PathSeparator).Prepend("/opt/raftkv-kubernetes/bin")
        .FirstOrDefault(folder => _needed.All(program => File.Exists(Path.Combine(folder, program))));

    private string Kubeconfig => _directory.File("kubeconfig");

    public async Task StartAsync()
    {
        await WriteCredentialsAsync();
        using var store = new LoopbackMember("store", _directory.Path);
        var etcd = new ProgramProcess(["etcd", .. store.EtcdFlags([store])]);
        _processes.Push(etcd);
        await etcd.PrintsAsync("serves at");

        var certificate = _directory.File("pki/node.crt");
        var key = _directory.File("pki/node.key");
        var server = Start(
            "kube-apiserver", $"--etcd-servers=http://{store.ClientAddress}", $"--secure-port={_port}",
            "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none",
            $"--tls-cert-file={certificate}", $"--tls-private-key-file={key}",
            $"--token-auth-file={_directory.File("tokens")}", "--service-account-issuer=https://127.0.0.1",
            $"--service-account-key-file={certificate}", $"--service-account-signing-key-file={key}",
            "--disable-admission-plugins=ServiceAccount,TaintNodesByCondition");
        _processes.Push(server);
        await Eventually.HoldsAsync("the API server is ready", () => IsReadyAsync(server));

        string[] flags = [$"--kubeconfig={Kubeconfig}", "--secure-port=0", "--leader-elect=false"];
        const string Controllers = "--controllers=statefulset,disruption,persistentvolume-binder";
        _processes.Push(Start(["kube-controller-manager", Controllers, .. flags]));
        _processes.Push(Start(["kube-scheduler", .. flags]));
    }

    /// <summary>Starts a command, which may begin with variables in the form NAME=VALUE.</summary>
    public ChildProcess Start(params string[] command) => new(
        ["env", "-i", $"PATH={Programs}:{_path}", $"HOME={_directory.Path}", $"KUBECONFIG={Kubeconfig}", .. command]);

    public async Task KubectlAsync(params string[] arguments)
    {
        using var kubectl = Start(["kubectl", .. arguments]);
        await Eventually.HoldsAsync("kubectl ends", () => kubectl.HasExited);
        await kubectl.WaitForExitAsync();
        Assert.True(kubectl.ExitCode == 0, string.Join('\n', kubectl.Lines));
    }

    /// <summary>Calls the core API, which is far cheaper than a start of kubectl.</summary>
    public async Task<JsonNode> CallAsync(HttpMethod method, string path, string? json = null)
    {
        var type = method == HttpMethod.Patch ? "application/merge-patch+json" : "application/json";
        using var request = new HttpRequestMessage(method, path);
        request.Content = json is null ? null : new StringContent(json, Encoding.UTF8, type);
        using var response = await _http.SendAsync(request);
        var text = await response.Content.ReadAsStringAsync();
        Assert.True(response.IsSuccessStatusCode, text);
        return JsonNode.Parse(text)!;
    }

    public void Dispose()
    {
        foreach (var process in _processes)
            process.Dispose();
        _http.Dispose();
        _handler.Dispose();
        _directory.Dispose();
    }

    private async Task WriteCredentialsAsync()
    {
        using var certs = new ProgramProcess("certs", _directory.File("pki"));
        Assert.True(await certs.ExitCodeAsync() == 0, certs.Output);
        _handler.SslOptions.CertificateChainPolicy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            CustomTrustStore = { X509CertificateLoader.LoadCertificateFromFile(_directory.File("pki/ca.crt")) },
        };
        await File.WriteAllTextAsync(_directory.File("tokens"), $"{_token},admin,1,system:masters");
        await File.WriteAllTextAsync(Kubeconfig, $$"""
            apiVersion: v1
            kind: Config
            clusters:
              - { name: test, cluster: { server: "https://127.0.0.1:{{_port}}", certificate-authority: pki/ca.crt } }
            users:
              - { name: test, user: { token: "{{_token}}" } }
            contexts:
              - { name: test, context: { cluster: test, user: test } }
            current-context: test
            """);
    }

    private async Task<bool> IsReadyAsync(ChildProcess server)
    {
        await Task.Delay(200);
        Assert.False(server.HasExited, string.Join('\n', server.Lines));
        try
        {
            using var response = await _http.GetAsync(new Uri("/readyz", UriKind.Relative));
            return response.StatusCode == HttpStatusCode.OK;
        }
        catch (HttpRequestException failure) when (failure.HttpRequestError == HttpRequestError.ConnectionError)
        {
            return false;
        }
    }
}
