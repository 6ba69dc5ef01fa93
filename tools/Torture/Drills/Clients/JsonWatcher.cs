using System.Diagnostics;
using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace RaftKv.Torture.Drills;

/// <summary>
/// Reads a watch as a stream of JSON, and requires no leader. When the stream ends, it resumes at the next member.
/// </summary>
/// <param name="name">Its kind in the table.</param>
/// <param name="cluster">The members, of which it begins with the victim.</param>
/// <param name="key">The key.</param>
/// <param name="isBusy">Whether the key changes all the time, so that a pause between events is a wait.</param>
internal sealed class JsonWatcher(string name, DrillCluster cluster, string key, bool isBusy) : LoopingClient(name)
{
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(100);

    private long _next;
    private long? _lastEventAt;
    private TimeSpan _longestPause;
    private volatile bool _hasLastValue;

    public override bool IsWaiting => !isBusy && !_hasLastValue;

    public override TimeSpan? LongestWait => isBusy ? LongestPauseSoFar : null;

    private TimeSpan LongestPauseSoFar =>
        _lastEventAt is { } at && Stopwatch.GetElapsedTime(at) is var pause && pause > _longestPause
            ? pause
            : _longestPause;

    public override Task<bool> HasBegunAsync() => Task.FromResult(_lastEventAt is not null);

    public override async Task<IEnumerable<Harm>> ListHarmAsync() =>
        IsWaiting ? [.. await base.ListHarmAsync(), Harm.Unserved] : await base.ListHarmAsync();

    protected override async Task RunRoundAsync(int round, CancellationToken end)
    {
        var member = cluster.Members[round % cluster.Members.Count];
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false, SslOptions = cluster.Tls ?? new() });
        using var request = new HttpRequestMessage(HttpMethod.Post, $"{member.ClientUrl}/v3/watch")
        {
            Content = new StringContent(
                $$$"""{"create_request":{"key":"{{{Base64(key)}}}","start_revision":{{{_next}}}}}"""),
        };
        var isCreated = false;
        try
        {
            using var response = await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, end);
            using var lines = new StreamReader(await response.Content.ReadAsStreamAsync(end));
            while (await lines.ReadLineAsync(end) is { } line && JsonNode.Parse(line)!["result"] is { } result)
            {
                isCreated = true;
                if (!Read(result))
                    break;
            }
        }
        catch (Exception failure) when (failure is HttpRequestException or IOException or JsonException)
        {
            // The member is down, or has broken the stream.
        }

        if (isCreated)
            Suffer(Harm.Ended);
        await Task.Delay(_pause, end);
    }

    private static string Base64(string text) => Convert.ToBase64String(Encoding.UTF8.GetBytes(text));

    private static long Number(JsonNode? text) =>
        long.Parse((string)text!, CultureInfo.InvariantCulture);

    /// <returns>Whether the watch goes on.</returns>
    private bool Read(JsonNode result)
    {
        if (result["compact_revision"] is { } compacted)
        {
            Suffer(Harm.Lost);
            _next = Number(compacted);
        }
        else if (result["events"] is JsonArray and [.., { } last])
        {
            _next = Number(last["kv"]!["mod_revision"]) + 1;
            _longestPause = LongestPauseSoFar;
            _lastEventAt = Stopwatch.GetTimestamp();
            _hasLastValue = (string?)last["kv"]!["value"] == Base64(DrillClients.LastValue);
        }
        else if (result["created"] is null && result["canceled"] is null)
        {
            Suffer(Harm.Unasked);
            _next = Number(result["header"]!["revision"]) + 1;
        }

        return result["canceled"] is null;
    }
}
