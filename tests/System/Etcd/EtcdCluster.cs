using RaftKv.Etcd.Protocol;
using RaftKv.Node.Startup;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.SystemTests.Etcd;

/// <summary>Three nodes in this process, on loopback, each with a client of its etcd API. A fourth can join.</summary>
internal sealed class EtcdCluster : IAsyncDisposable
{
    private const int Founders = 3;

    private readonly TemporaryDirectory _directory = new();
    private readonly int _port = LoopbackPorts.First(2 * (Founders + 1));
    private readonly Dictionary<int, (CancellationTokenSource Stop, Task<Exception?> Running)> _nodes = [];
    private readonly Dictionary<int, GrpcClient> _clients = [];
    private Action<NodeOptions>? _configure;

    /// <summary>The client of a node, by its id.</summary>
    public GrpcClient this[int id] => _clients[id];

    public static async Task<EtcdCluster> StartAsync(Action<NodeOptions>? configure = null)
    {
        var cluster = new EtcdCluster { _configure = configure };
        for (var id = 1; id <= Founders; id++)
        {
            await NodeHost.InitAsync(cluster.Options(id));
            cluster.Start(id);
        }

        for (var id = 1; id <= Founders; id++)
            await cluster.PutAsync(id, "ready");
        return cluster;
    }

    /// <summary>Starts a cluster whose leader outlasts the pauses of a busy machine.</summary>
    public static Task<EtcdCluster> StartStableAsync(Action<NodeOptions>? configure = null) => StartAsync(options =>
    {
        options.ElectionTimeoutMs = 3000;
        configure?.Invoke(options);
    });

    public string Address(int id) => $"127.0.0.1:{_port + (2 * id) - 2}";

    public string Endpoint(int id) => $"127.0.0.1:{Options(id).EtcdPort}";

    public void Start(int id)
    {
        var (stop, options) = (new CancellationTokenSource(), Options(id));
        _configure?.Invoke(options);
        _nodes[id] = (stop, NodeHost.RunAsync(options, joins: id > Founders, stop.Token));
        if (!_clients.ContainsKey(id))
            _clients[id] = new GrpcClient($"127.0.0.1:{options.EtcdPort}");
    }

    public async Task StopAsync(int id)
    {
        _nodes.Remove(id, out var node);
        await node.Stop.CancelAsync();
        Assert.Null(await node.Running);
        node.Stop.Dispose();
    }

    /// <summary>Puts a key, and tries again until that succeeds.</summary>
    /// <returns>The revision.</returns>
    public async Task<long> PutAsync(int id, string key)
    {
        PutResponse? response = null;
        await Eventually.HoldsAsync($"node {id} takes a write", async () =>
        {
            try
            {
                response = await this[id].CallAsync(
                    "/etcdserverpb.KV/Put", new PutRequest { Key = EtcdNode.Bytes(key) }, PutResponse.Parser);
                return true;
            }
            catch (Exception failure) when (failure is HttpRequestException or GrpcFailure)
            {
                return false;
            }
        });
        return response!.Header.Revision;
    }

    public async Task<GrpcClient.Stream<WatchResponse>> WatchAsync(
        int id, string key, params (string Name, string Value)[] headers)
    {
        var stream = await this[id].OpenAsync("/etcdserverpb.Watch/Watch", WatchResponse.Parser, headers);
        await stream.WriteAsync(new WatchRequest { CreateRequest = new() { Key = EtcdNode.Bytes(key) } });
        Assert.True((await stream.ReadAsync())!.Created);
        return stream;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var client in _clients.Values)
            client.Dispose();
        await Task.WhenAll([.. _nodes.Keys.ToArray().Select(StopAsync)]);
        _directory.Dispose();
    }

    private NodeOptions Options(int id) => new()
    {
        Id = id,
        Members = Enumerable.Range(1, Math.Max(id, Founders)).ToDictionary(each => $"{each}", Address),
        DataDirectory = _directory.File($"n{id}"),
        EtcdPort = _port + (2 * id) - 1,
        ElectionTimeoutMs = 600,
    };
}
