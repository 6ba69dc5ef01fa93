using System.Net;
using RaftKv.Consensus;
using RaftKv.Etcd;
using RaftKv.Hosting;
using RaftKv.Rigs;
using RaftKv.Server;
using Xunit;

namespace RaftKv.SystemTests.Etcd;

/// <summary>The etcd API of a store that a user's program has started.</summary>
public sealed class EmbeddedApiTests : IDisposable
{
    private static readonly object _watch = new { create_request = new { key = "aw==" } };

    private readonly TemporaryDirectory _directory = new();
    private readonly int _port = LoopbackPorts.First(2);
    private readonly FakeLogger _log = new();
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private LocalMachine? _machine;
    private EtcdServer? _etcd;

    public void Dispose()
    {
        _http.Dispose();
        _etcd?.Dispose();
        _machine?.Dispose();
        _log.Dispose();
        _directory.Dispose();
    }

    [Fact]
    public async Task A_stopped_replica_ends_the_watches_and_fails_livez()
    {
        var server = await StartAsync();
        using var watch = await WatchAsync();
        using var events = new StreamReader(await watch.Content.ReadAsStreamAsync());
        Assert.Contains("created", await events.ReadLineAsync(), StringComparison.Ordinal);
        Assert.Equal(HttpStatusCode.OK, await LiveAsync());

        server.Node.Loop.Post(_ => server.Replica.Fail(new IOException("the disk is gone")), null);

        var rest = await events.ReadToEndAsync().WaitAsync(TimeSpan.FromMinutes(1));
        Assert.Contains("server stopped", rest, StringComparison.Ordinal);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, await LiveAsync());
    }

    [Fact]
    public async Task A_member_with_an_impossible_port_is_refused()
    {
        await StartAsync();
        string[] urls = ["http://127.0.0.1:238000"];

        using var response = await _http.PostAsJsonAsync("/v3/cluster/member/add", new { peerURLs = urls });

        Assert.Equal(HttpStatusCode.BadRequest, response.StatusCode);
    }

    [LinuxFact]
    public async Task Clients_get_only_a_few_connections_while_file_handles_are_scarce()
    {
        await StartAsync(highestHandle: 0);
        var watches = new List<HttpResponseMessage>();

        for (var i = 0; i <= EtcdOptions.FewestConnections; i++)
            watches.Add(await WatchAsync());

        Assert.All(watches[..^1], watch => Assert.Equal(HttpStatusCode.OK, watch.StatusCode));
        Assert.Contains("file handles", await watches[^1].Content.ReadAsStringAsync(), StringComparison.Ordinal);
        watches.ForEach(watch => watch.Dispose());
    }

    private async Task<HttpStatusCode> LiveAsync()
    {
        using var response = await _http.GetAsync(new Uri("/livez", UriKind.Relative));
        return response.StatusCode;
    }

    private async Task<HttpResponseMessage> WatchAsync()
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, "/v3/watch");
        request.Content = JsonContent.Create(_watch);
        return await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
    }

    private async Task<KvServer> StartAsync(int highestHandle = int.MaxValue)
    {
        var options = LabCluster.OptionsOf(new Member(new NodeId(1), $"127.0.0.1:{_port}", MemberRole.Voter));
        var api = new EtcdOptions { EndPoint = new IPEndPoint(IPAddress.Loopback, _port + 1) };
        _http.BaseAddress = new Uri($"http://{api.EndPoint}");
        _machine = new LocalMachine("node", _directory.Path, _log);
        return await _machine.RunAsync(async platform =>
        {
            var server = await KvServer.StartAsync(options, platform);
            _etcd = await EtcdServer.StartAsync(server, options, platform with { HighestHandle = highestHandle }, api);
            return server;
        });
    }
}
