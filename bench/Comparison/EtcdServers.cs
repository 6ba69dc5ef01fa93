using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Fixtures.Processes;

namespace RaftKv.Bench.Comparison;

/// <summary>Empty members of RaftKv or of etcd with their default options, and a client of the leader.</summary>
internal sealed class EtcdServers : IDisposable
{
    private EtcdServers(int count) => Processes = new(count);

    public LoopbackCluster Processes { get; }

    /// <summary>The addresses of the etcd API, the leader's first.</summary>
    public string[] Endpoints { get; private set; } = [];

    /// <summary>The client of the leader.</summary>
    public GrpcClient Leader { get; private set; } = null!;

    /// <summary>Starts the members and waits for a leader.</summary>
    /// <param name="program">The program of a node, or <c>etcd</c>.</param>
    /// <param name="count">The number of members.</param>
    public static async Task<EtcdServers> StartAsync(string program, int count)
    {
        var servers = new EtcdServers(count);
        try
        {
            await servers.LaunchAsync(program);
            return servers;
        }
        catch
        {
            servers.Processes.Dispose();
            throw;
        }
    }

    public static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);

    /// <summary>Asks a member for its status.</summary>
    public static async Task<StatusResponse> StatusAsync(string endpoint)
    {
        using var client = new GrpcClient(endpoint);
        return await client.CallAsync("/etcdserverpb.Maintenance/Status", new StatusRequest(), StatusResponse.Parser);
    }

    /// <summary>Puts the keys <c>k/0000000</c> and so on.</summary>
    public Task FillAsync(int keys, int valueBytes)
    {
        var value = ByteString.CopyFrom(new byte[valueBytes]);
        return Parallel.ForEachAsync(
            Enumerable.Range(0, keys).Chunk(Math.Clamp(1_000_000 / (valueBytes + 1), 1, 128)),
            new ParallelOptions { MaxDegreeOfParallelism = 4 },
            async (chunk, _) => await Leader.CallAsync("/etcdserverpb.KV/Txn", new TxnRequest
            {
                Success =
                {
                    chunk.Select(i => new RequestOp { RequestPut = new() { Key = Bytes($"k/{i:d7}"), Value = value } }),
                },
            }, TxnResponse.Parser));
    }

    public void Dispose()
    {
        Leader.Dispose();
        Processes.Dispose();
    }

    private async Task LaunchAsync(string program)
    {
        if (program == "etcd")
        {
            Processes.StartEtcd();
        }
        else
        {
            await Processes.InitAsync(program);
            Processes.Serve(program, hasEtcdApi: true);
        }

        var leader = await Processes.FindLeaderAsync();
        Endpoints = [.. Processes.Members.Select(member => member.ClientAddress)];
        (Endpoints[0], Endpoints[leader]) = (Endpoints[leader], Endpoints[0]);
        Leader = new GrpcClient(Endpoints[0]);
    }
}
