using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using RaftKv.Client;

namespace RaftKv.Sim.Visitor;

/// <summary>
/// Uses the etcd port with JSON and with gRPC. Both must show what a Clerk sees. With TLS, it also makes users, whose
/// permissions must hold at both ports.
/// </summary>
internal sealed class EtcdVisit(VisitedCluster cluster, Clerk clerk)
{
    private const int Rounds = 3;
    private const string PermissionDenied = "7";

    /// <summary>gRPC's codes after which a client tries again: cancelled, unknown, time-out, unavailable.</summary>
    private static readonly string[] _passing = ["1", "2", "4", "14"];

    public async Task RunAsync()
    {
        using var web = Connect(VisitedCluster.Root);
        for (var round = 1; round <= Rounds; round++)
        {
            var (key, value) = ($"etcd/{round}", $"value {round}");
            var put = await PostAsync(
                web, "/v3/kv/put", $$"""{"key":"{{Base64(key)}}","value":"{{Base64(value)}}"}""");
            Promise.Require(put["header"] is not null, $"the etcd port refuses a put: {put}");
            await RequireValueAsync(web, key, value);
            Promise.Require(await clerk.GetStringAsync(key) == value, $"a Clerk does not see etcd's put of {key}");
            await WatchAsync(web, key, await clerk.PutAsync(key, "changed"));
        }

        if (cluster.HasTls)
            await CheckUsersAsync(web);
    }

    private static string Base64(string text) => Convert.ToBase64String(Encoding.UTF8.GetBytes(text));

    private static HttpRequestMessage Json(Uri address, string body) =>
        new(HttpMethod.Post, address) { Content = new StringContent(body, Encoding.UTF8, "application/json") };

    /// <returns>The answer, or the error that is final.</returns>
    private static async Task<JsonNode> PostAsync(WebClient web, string path, string body)
    {
        JsonNode? result = null;
        await web.AskAsync(path, address => Json(address, body), async (answer, cancellationToken) =>
        {
            result = JsonNode.Parse(await answer.Content.ReadAsStringAsync(cancellationToken))!;
            return _passing.Contains($"{result["code"]}") ? result.ToJsonString() : null;
        });
        return result!;
    }

    /// <summary>Reads a key with gRPC. The request has only the key, as field 1.</summary>
    /// <returns>The status, and the encoded answer.</returns>
    private static async Task<(string Status, byte[] Answer)> RangeAsync(WebClient web, string key)
    {
        (string Status, byte[] Answer) result = ("", []);
        byte[] message = [0x0A, (byte)key.Length, .. Encoding.ASCII.GetBytes(key)];
        await web.AskAsync(
            "/etcdserverpb.KV/Range",
            address => new HttpRequestMessage(HttpMethod.Post, address)
            {
                Version = HttpVersion.Version20,
                VersionPolicy = HttpVersionPolicy.RequestVersionExact,
                Content = new ByteArrayContent([0, 0, 0, 0, (byte)message.Length, .. message])
                {
                    Headers = { ContentType = new("application/grpc") },
                },
            },
            async (answer, cancellationToken) =>
            {
                var bytes = await answer.Content.ReadAsByteArrayAsync(cancellationToken);
                var status = answer.Headers.Concat(answer.TrailingHeaders)
                    .FirstOrDefault(header => header.Key == "grpc-status").Value?.First();
                result = (status ?? "", bytes);
                return status is null || _passing.Contains(status) ? $"status {status}" : null;
            });
        return result;
    }

    private static async Task RequireValueAsync(WebClient web, string key, string value)
    {
        var (status, answer) = await RangeAsync(web, key);
        Promise.Require(
            status == "0" && answer.AsSpan().IndexOf(Encoding.UTF8.GetBytes(value)) >= 0,
            $"a range of {key} with gRPC has status {status}, and not the value that was put before");
    }

    /// <summary>The first event of a watch from a revision must be the change at that revision.</summary>
    private static Task WatchAsync(WebClient web, string key, long revision) => web.AskAsync(
        "/v3/watch",
        address => Json(
            address, $$$"""{"create_request":{"key":"{{{Base64(key)}}}","start_revision":{{{revision}}}}}"""),
        async (answer, cancellationToken) =>
        {
            using var lines = new StreamReader(await answer.Content.ReadAsStreamAsync(cancellationToken));
            while (await lines.ReadLineAsync(cancellationToken) is { } line)
            {
                if (JsonNode.Parse(line)?["result"]?["events"]?[0]?["kv"] is not { } change)
                    continue;
                Promise.Require(
                    ($"{change["mod_revision"]}", $"{change["value"]}") == ($"{revision}", Base64("changed")),
                    $"a watch from revision {revision} begins with {change.ToJsonString()}");
                return null;
            }

            return "the watch has ended without an event";
        });

    private WebClient Connect(string user) => new(VisitedCluster.EtcdPort, cluster.HasTls ? user : null);

    private async Task CheckUsersAsync(WebClient web)
    {
        var shop = $$"""{"permType":"READWRITE","key":"{{Base64("shop/")}}","range_end":"{{Base64("shop0")}}"}""";
        (string, string)[] steps =
        [
            ("user/add", """{"name":"root","options":{"no_password":true}}"""),
            ("user/grant", """{"user":"root","role":"root"}"""),
            ("role/add", """{"name":"shop"}"""),
            ("role/grant", $$"""{"name":"shop","perm":{{shop}}}"""),
            ("user/add", """{"name":"alice","options":{"no_password":true}}"""),
            ("user/grant", """{"user":"alice","role":"shop"}"""),
            ("enable", "{}"),
        ];
        // A repeated step is refused if the first attempt has succeeded. The checks below show whether all did.
        foreach (var (path, body) in steps)
            await PostAsync(web, $"/v3/auth/{path}", body);

        await using var alice = RaftKvClient.Connect(cluster.OptionsOf("alice"));
        await alice.PutAsync("shop/cart", "one book");
        // A member that lags may not know the users yet.
        await Promise.EventuallyAsync("the refusal of alice's Clerk", async _ =>
        {
            try
            {
                await alice.PutAsync("payroll", "more");
                return "she may write the key payroll";
            }
            catch (KvRejectedException)
            {
                return null;
            }
        });
        using var hers = Connect("alice");
        await RequireValueAsync(hers, "shop/cart", "one book");
        await Promise.EventuallyAsync("the refusal of alice at the etcd port", async _ =>
            await RangeAsync(hers, "etcd/1") is (not PermissionDenied and var status, _) ? $"status {status}" : null);
        await RequireRefusalAsync(cluster.OptionsOf() with { Tls = new() { CaFile = Certificates.Of("ca") } });
        await RequireRefusalAsync(cluster.OptionsOf() with { Tls = null });
    }

    private static async Task RequireRefusalAsync(ClerkOptions options)
    {
        await using var stranger = RaftKvClient.Connect(options with
        {
            OperationTimeout = TimeSpan.FromMilliseconds(200),
            MinBackoff = TimeSpan.FromMilliseconds(200),
        });
        try
        {
            await stranger.GetAsync("shop/cart");
        }
        catch (ClerkException)
        {
            return;
        }

        throw new BrokenPromiseException($"a client without {(options.Tls is null ? "TLS" : "a certificate")} reads");
    }
}
