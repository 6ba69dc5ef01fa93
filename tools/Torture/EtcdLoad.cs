using System.Text;
using System.Text.Json.Nodes;
using RaftKv.Fixtures.Processes;

namespace RaftKv.Torture;

/// <summary>
/// Clients of the etcd API on all members. They use the calls whose rules differ between releases, so that members of
/// different releases would reach different states if one applied a command in its own way.
/// </summary>
internal sealed class EtcdLoad(TestedCluster cluster, int seed)
{
    private const int Clients = 8;
    private int _answered;

    /// <summary>Makes calls until the end, and then until some more have succeeded.</summary>
    /// <returns>How many have succeeded.</returns>
    /// <exception cref="TimeoutException">The cluster does not answer them.</exception>
    public async Task<int> RunAsync(CancellationToken end)
    {
        using var http = new HttpClient { Timeout = TimeSpan.FromSeconds(1) };
        using var stop = new CancellationTokenSource();
        var work = Task.WhenAll(
            Enumerable.Range(0, Clients).Select(id => WorkAsync(http, new Random(seed + id), stop.Token)));
        try
        {
            await Task.WhenAny(Task.Delay(Timeout.Infinite, end));
            var goal = Volatile.Read(ref _answered) + 500;
            await Eventually.HoldsAsync("etcd's clients get answers again", () => Volatile.Read(ref _answered) >= goal);
        }
        finally
        {
            await stop.CancelAsync();
            await work;
        }

        return _answered;
    }

    private static string Base64(string text) => Convert.ToBase64String(Encoding.UTF8.GetBytes(text));

    private static string Key(Random random) => Base64($"etcd/{random.Next(10, 40)}");

    private static JsonObject Range(Random random) =>
        new() { ["key"] = Key(random), ["range_end"] = Key(random), ["prev_kv"] = true };

    private static JsonObject Put(Random random, string key) => new()
    {
        ["key"] = key,
        ["value"] = Base64(new string('v', random.Next(8) == 0 ? 40_000 : 10)),
        ["lease"] = random.Next(4) == 0 ? random.Next(1, 4) : 0,
        ["prev_kv"] = true,
    };

    /// <summary>A transaction that may read much, and whose inner compare may look at its own write.</summary>
    private static JsonObject Transaction(Random random)
    {
        var key = Key(random);
        var absent = new JsonObject { ["key"] = random.Next(8) == 0 ? key : Key(random), ["target"] = "VERSION" };
        var inner = new JsonObject
        {
            ["compare"] = new JsonArray(absent),
            ["success"] = new JsonArray(new JsonObject { ["request_put"] = Put(random, Key(random)) }),
        };
        return new JsonObject
        {
            ["success"] = new JsonArray(
                new JsonObject { ["request_put"] = Put(random, key) },
                new JsonObject { ["request_txn"] = inner },
                new JsonObject { ["request_range"] = Range(random) }),
        };
    }

    private async Task WorkAsync(HttpClient http, Random random, CancellationToken end)
    {
        var revision = "1";
        while (!end.IsCancellationRequested)
        {
            var (path, request) = random.Next(20) switch
            {
                0 => ("kv/compaction", new JsonObject { ["revision"] = revision }),
                1 => ("lease/grant", new JsonObject { ["ID"] = random.Next(1, 4), ["TTL"] = 2 }),
                2 => ("lease/revoke", new JsonObject { ["ID"] = random.Next(1, 4) }),
                3 or 4 => ("kv/deleterange", Range(random)),
                5 or 6 => ("kv/range", Range(random)),
                < 12 => ("kv/txn", Transaction(random)),
                _ => ("kv/put", Put(random, Key(random))),
            };
            var nodes = cluster.Nodes;
            var url = new Uri($"http://127.0.0.1:{nodes[random.Next(nodes.Count)].EtcdPort}/v3/{path}");
            try
            {
                using var content = new StringContent(request.ToJsonString());
                using var response = await http.PostAsync(url, content, end);
                if (response.IsSuccessStatusCode)
                {
                    var answer = JsonNode.Parse(await response.Content.ReadAsStringAsync(end));
                    revision = (string?)answer?["header"]?["revision"] ?? revision;
                    Interlocked.Increment(ref _answered);
                }

                await Task.Delay(10, end);
            }
            catch (Exception failure) when (failure is HttpRequestException or OperationCanceledException)
            {
                // The node is down or paused, or the round is over.
                await Task.Delay(50, CancellationToken.None);
            }
        }
    }
}
