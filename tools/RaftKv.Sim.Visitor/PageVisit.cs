using System.Net;
using System.Text.Json.Nodes;

namespace RaftKv.Sim.Visitor;

/// <summary>Reads each HTTP page. When the faults have ended, each node must be ready.</summary>
internal static class PageVisit
{
    public static async Task RunAsync(VisitedCluster cluster)
    {
        using var web = new WebClient(VisitedCluster.PagesPort);
        foreach (var host in VisitedCluster.Hosts)
        {
            await GetAsync(web, "/readyz", host, (isOk, text) =>
            {
                Promise.Require(
                    isOk != text.Contains("[-]", StringComparison.Ordinal),
                    $"the status of /readyz contradicts its lines: {text.ReplaceLineEndings(" ")}");
                return isOk && text.Contains("[+]linearizable_read ok", StringComparison.Ordinal)
                    && text.Contains("[+]shards ok", StringComparison.Ordinal) == cluster.Shards > 0;
            });
        }

        await GetAsync(web, "/livez", null, (isOk, text) => isOk && text == "[+]loop ok\n");
        await GetAsync(web, "/health", null, (isOk, text) =>
        {
            Promise.Require(isOk == ($"{JsonNode.Parse(text)?["health"]}" == "true"), $"/health says {text}");
            return isOk;
        });
        await GetAsync(web, "/", null, (isOk, text) => isOk && text.Contains("<title>", StringComparison.Ordinal));
        await GetAsync(web, "/status", null, (isOk, text) => isOk && JsonNode.Parse(text) is JsonObject
            && text.Contains("leader", StringComparison.Ordinal)
            && VisitedCluster.Hosts.All(host => text.Contains($"{host}:", StringComparison.Ordinal)));
        // The demo writes a key, and a controller has its map.
        await GetAsync(web, "/metrics", null, (isOk, text) => isOk && text.Split('\n').Any(
            line => line.Split(' ') is ["raftkv_keys", not "0"]));
        await Promise.EventuallyAsync("client status", async _ =>
            await CommandLine.TryAsync($"client status {cluster.ClientFlags}") is (not 0, var output) ? output : null);
    }

    private static Task GetAsync(WebClient web, string path, string? host, Func<bool, string, bool> isRight) =>
        web.AskAsync(
            path, address => new HttpRequestMessage(HttpMethod.Get, address),
            async (answer, cancellationToken) =>
            {
                var text = await answer.Content.ReadAsStringAsync(cancellationToken);
                return isRight(answer.StatusCode == HttpStatusCode.OK, text)
                    ? null
                    : $"{answer.StatusCode}: {text[..Math.Min(text.Length, 300)].ReplaceLineEndings(" ")}";
            },
            host);
}
