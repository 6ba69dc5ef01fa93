using RaftKv.Rigs;

namespace RaftKv.RepositoryTests.Documents.Reference;

/// <summary>The metrics of a node that has answered a call and has a peer. Only a sample shows the labels.</summary>
internal static class SampledMetrics
{
    public static async Task<string> ReadAsync()
    {
        var node = new EtcdNode { HttpPort = LoopbackPorts.First(1) };
        await node.InitializeAsync();
        try
        {
            // The node itself answers the probes for this learner.
            var peer = $"http://localhost:{node.Address.Split(':')[1]}";
            // On a busy machine, an attempt may run out of time. The probes below show that one has succeeded.
            await Eventually.HoldsAsync("the node answers the addition", async () =>
            {
                var (status, _) = await node.PostAsync("v3/cluster/member/add", $$"""{"peerURLs":["{{peer}}"]}""");
                return status != 503;
            });
            using var http = new HttpClient();
            var (page, text) = (new Uri($"http://127.0.0.1:{node.HttpPort}/metrics"), "");
            await Eventually.HoldsAsync("the peer is probed", async () => (text = await http.GetStringAsync(page))
                .Contains("etcd_network_peer_round_trip_time_seconds_count{To=", StringComparison.Ordinal));
            return text;
        }
        finally
        {
            await node.DisposeAsync();
        }
    }
}
