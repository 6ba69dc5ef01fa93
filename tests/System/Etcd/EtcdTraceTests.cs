using System.Diagnostics;
using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Rigs;
using RaftKv.SystemTests.Node;
using Xunit;

namespace RaftKv.SystemTests.Etcd;

/// <summary>A real member with the etcd API, and its collector of traces.</summary>
[Collection(nameof(EtcdProcesses))]
public sealed class EtcdTraceTests : IDisposable
{
    private const string Parent = "1212121212121212";
    private const string State = "ot=th:8,vendor=a";
    private const string Range = "/etcdserverpb.KV/Range";

    private readonly TemporaryDirectory _directory = new();
    private readonly TraceCollector _collector = new();
    private readonly RangeRequest _read = new() { Key = ByteString.CopyFromUtf8("k") };
    private readonly LoopbackMember _member;
    private readonly GrpcClient _client;

    public EtcdTraceTests()
    {
        _member = new LoopbackMember("a", _directory.Path);
        _client = new GrpcClient(_member.ClientAddress);
    }

    public void Dispose()
    {
        _client.Dispose();
        _member.Dispose();
        _collector.Dispose();
        _directory.Dispose();
    }

    [UnixFact]
    public async Task A_member_follows_the_decision_in_traceparent()
    {
        var (ofRead, ofWrite) = (new string('1', 32), new string('2', 32));
        using var process = await StartAsync([]);

        await _client.CallAsync(Range, _read, RangeResponse.Parser, ("traceparent", $"00-{ofRead}-{Parent}-01"));
        await PutAsync($"00-{ofWrite}-{Parent}-01");
        var unsampled = $"00-{ActivityTraceId.CreateRandom()}-{Parent}-00";
        await _client.CallAsync(Range, _read, RangeResponse.Parser, ("traceparent", unsampled));
        await PutAsync(unsampled);
        await PutAsync("malformed");
        await process.EndAsync();

        var traces = _collector.Spans.ToLookup(span => span.Trace);
        Assert.Equal("etcdserverpb.KV/Range", Assert.Single(traces[ofRead], span => span.Parent == Parent).Name);
        Assert.Equal(2, traces[ofRead].Count());
        Assert.Contains(traces[ofWrite], span => span.Name == "write to log");
        // The call with the malformed header has begun a trace of its own.
        Assert.Single(_collector.Spans, span => span.Parent == "");
        Assert.Equal(3, traces.Count);
    }

    [UnixFact]
    public async Task The_spans_of_a_call_have_its_tracestate()
    {
        var trace = new string('3', 32);
        using var process = await StartAsync([]);

        await PostAsync("kv/put", """{"key": "aw=="}""", $"00-{trace}-{Parent}-01");
        await process.EndAsync();

        var spans = _collector.Spans.Where(span => span.Trace == trace).ToArray();
        Assert.Contains(spans, span => span.Name == "write to log");
        Assert.All(spans, span => Assert.Equal(State, span.State));
    }

    [UnixFact]
    public async Task The_renewals_of_a_stream_are_not_part_of_its_trace()
    {
        var trace = new string('4', 32);
        using var process = await StartAsync([]);

        await PostAsync("lease/keepalive", """{"ID": 1}""", $"00-{trace}-{Parent}-01");
        await process.EndAsync();

        Assert.EndsWith("LeaseKeepAlive", Assert.Single(_collector.Spans, span => span.Trace == trace).Name);
        Assert.Contains(_collector.Spans, span => span is { Name: "KeepLease", Parent: "" });
    }

    [UnixFact]
    public async Task A_member_warns_once_of_a_collector_that_refuses_it_and_prints_no_header()
    {
        _collector.Status = 401;
        using var process = await StartAsync(new()
        {
            ["OTEL_EXPORTER_OTLP_HEADERS"] = "Authorization=Bearer secret",
            ["OTEL_EXPORTER_OTLP_TIMEOUT"] = "0",
        });

        for (var export = 0; export < 3; export++)
        {
            var spans = _collector.Spans.Length;
            await _client.CallAsync(Range, _read, RangeResponse.Parser);
            await Eventually.HoldsAsync("the member sends a span", () => _collector.Spans.Length > spans);
        }

        Assert.Equal(0, await process.EndAsync());
        Assert.Equal("Bearer secret", _collector.Authorization);
        Assert.Single(process.Output.Split('\n'), line => line.Contains("HTTP status 401"));
        Assert.Contains("OTEL_EXPORTER_OTLP_TIMEOUT is ignored", process.Output);
        Assert.DoesNotContain("secret", process.Output);
    }

    private async Task<ProgramProcess> StartAsync(Dictionary<string, string> variables)
    {
        variables["OTEL_EXPORTER_OTLP_TRACES_ENDPOINT"] = $"{_collector.Endpoint}v1/traces";
        variables["OTEL_BSP_SCHEDULE_DELAY"] = "50";
        var process = new ProgramProcess(variables, ["etcd", .. _member.EtcdFlags([_member])]);
        await process.PrintsAsync("ready to serve");
        return process;
    }

    private Task PutAsync(string traceParent) => PostAsync("kv/put", """{"key": "aw=="}""", traceParent);

    private async Task PostAsync(string method, string request, string traceParent)
    {
        using var handler = new SocketsHttpHandler { UseProxy = false };
        using var http = new HttpClient(handler);
        using var body = new StringContent(request);
        http.DefaultRequestHeaders.Add("traceparent", traceParent);
        http.DefaultRequestHeaders.Add("tracestate", State);
        using var response = await http.PostAsync(new Uri($"http://{_member.ClientAddress}/v3/{method}"), body);
        response.EnsureSuccessStatusCode();
    }
}
