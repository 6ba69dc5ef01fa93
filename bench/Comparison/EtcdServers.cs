using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Torture.Processes;

namespace RaftKv.Bench.Comparison;

/// <summary>Empty members of RaftKv or of etcd with their default options, and a client of the leader.</summary>
internal sealed class EtcdServers : IDisposable
{
    private EtcdServers()
    {
    }

    public ServerGroup Processes { get; } = new();

    /// <summary>The addresses of the etcd API, the leader's first.</summary>
    public string[] Endpoints { get; private set; } = [];

    /// <summary>The client of the leader.</summary>
    public GrpcClient Leader { get; private set; } = null!;

    /// <summary>Starts the members and waits for a leader.</summary>
    /// <param name="program">The program of a node, or <c>etcd</c>.</param>
    /// <param name="count">The number of members.</param>
    public static async Task<EtcdServers> StartAsync(string program, int count)
    {
        var servers = new EtcdServers();
        try
        {
            await servers.LaunchAsync(program, count);
            await servers.FindLeaderAsync();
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

    /// <summary>Kills the members, starts them again, and waits for a leader.</summary>
    public Task RestartAsync()
    {
        Leader.Dispose();
        Processes.Restart();
        return FindLeaderAsync();
    }

    public void Dispose()
    {
        Leader.Dispose();
        Processes.Dispose();
    }

    private async Task LaunchAsync(string program, int count)
    {
        string[] addresses = [.. ServerGroup.FreePorts(2 * count).Select(port => $"127.0.0.1:{port}")];
        Endpoints = addresses[count..];
        var ids = Enumerable.Range(0, count);
        foreach (var id in ids)
        {
            var (data, peer) = (Path.Combine(Processes.Directory, $"data{id}"), $"http://{addresses[id]}");
            if (program == "etcd")
            {
                Processes.Start(
                    program, "--name", $"n{id}", "--data-dir", data,
                    "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
                    "--listen-client-urls", $"http://{Endpoints[id]}",
                    "--advertise-client-urls", $"http://{Endpoints[id]}",
                    "--initial-cluster", string.Join(',', ids.Select(each => $"n{each}=http://{addresses[each]}")));
                continue;
            }

            string[] options =
            [
                "--id", $"{id + 1}", "--data-directory", data,
                .. ids.SelectMany(each => new[] { "--member", $"{each + 1}={addresses[each]}" }),
            ];
            await Processes.FinishAsync(program, ["init", .. options]);
            Processes.Start(program, ["serve", "--etcd-port", Endpoints[id].Split(':')[1], .. options]);
        }
    }

    private async Task FindLeaderAsync()
    {
        for (var attempt = 0; attempt < 600; attempt++)
        {
            await Task.Delay(100);
            try
            {
                var all = await Task.WhenAll(Endpoints.Select(StatusAsync));
                var leader = Array.FindIndex(all, status => status.Header.MemberId == status.Leader);
                if (leader < 0 || all.Any(status => status.Leader != all[leader].Leader))
                    continue;
                (Endpoints[0], Endpoints[leader]) = (Endpoints[leader], Endpoints[0]);
                Leader = new GrpcClient(Endpoints[0]);
                return;
            }
            catch (Exception failure) when (failure is HttpRequestException or GrpcFailure)
            {
                // A member has not started yet.
            }
        }

        throw new TimeoutException("The members have no leader.");
    }
}
