using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using RaftKv.Etcd.Protocol;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.SystemTests.Etcd;

public sealed class JsonTests(EtcdNode node) : IClassFixture<EtcdNode>
{
    [Theory]
    [InlineData("v3", "7587862072907194899", 7587862072907194899)]
    [InlineData("v3", "9223372036854775807", long.MaxValue)]
    [InlineData("v3", "\"9007199254740993\"", 9007199254740993)]
    [InlineData("v3beta", "17", 17)]
    public async Task Numbers_are_exact(string root, string id, long expected)
    {
        var (_, body) = await node.PostAsync($"{root}/lease/grant", $$"""{"é": 1.5, "ID":{{id}}, "TTL": 60.0}""");
        var granted = LeaseGrantResponse.Parser.ParseJson(body);
        Assert.Equal((expected, 60), (granted.ID, granted.TTL));
    }

    [Theory]
    [InlineData("""{"request_range": null, "request_put": {"key": "+/8=", "value": "+/8=", "lease": null}}""")]
    [InlineData("""{"requestPut": {"key": "-_8=", "value": "-_8"}, "requestTxn" : null }""")]
    [InlineData("""{"request_put": {"key": "+/8", "value": "\u002B\/8", "unknown": [{"key": "-"}, null]}}""")]
    public async Task Each_spelling_of_a_transaction_has_the_same_effect(string operation)
    {
        await node.PostAsync("v3/kv/put", """{"key": "+/8=", "value": "YQ=="}""");
        const string Compare = """{"key": "+/8=", "target": "VALUE", "version": null, "value": "YQ", "lease": null}""";

        var (status, _) = await node.PostAsync(
            "v3/kv/txn", $$"""{"compare": [{{Compare}}], "success": [{{operation}}], "failure": null}""");

        Assert.Equal(200, status);
        var (_, found) = await node.PostAsync("v3/kv/range", """{"key": "+/8="}""");
        Assert.Equal([0xFB, 0xFF], RangeResponse.Parser.ParseJson(found).Kvs.Single().Value.ToByteArray());
    }

    /// <summary>One of these lengths fills Kestrel's first buffer exactly, whatever the header's ids are.</summary>
    [Fact]
    public async Task A_stream_begins_with_a_response_of_any_length()
    {
        for (var digits = 1; digits <= 19; digits++)
        {
            var id = "4" + new string('0', digits - 1);
            var (status, body) = await node.PostAsync("v3/lease/keepalive", $$"""{"ID": "{{id}}"}""");
            Assert.Equal((200, id), (status, (string?)JsonNode.Parse(body)!["result"]!["ID"]));
        }
    }

    [Fact]
    public async Task The_body_null_is_an_empty_request() =>
        Assert.Equal(200, (await node.PostAsync("v3/lease/leases", "null")).Status);

    [Theory]
    [InlineData("""{"key":"YQ==","lease":1e400}""")]
    [InlineData("""{"key":"YQ==","lease":9223372036854775808}""")]
    [InlineData("""{"key":"YQ==","lease":1.5}""")]
    [InlineData("""{"key":"YQ==","value":"\ud800"}""")]
    [InlineData("""{"key":"not base64"}""")]
    [InlineData("""{"key":"YQ==",""")]
    [InlineData("[]")]
    public async Task An_unreadable_body_is_an_error(string request)
    {
        var (status, body) = await node.PostAsync("v3/kv/put", request);
        Assert.Equal(400, status);
        Assert.Contains("malformed", body, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{"key":"YQ==","lease":-1}""", 200, "succeeded")]
    [InlineData("""{"key":"AGE="}""", 200, "succeeded")]
    [InlineData("""{"key":"AHJhZnRrdi9h"}""", 400, "are reserved")]
    [InlineData("""{"key":"YQ==","lease":404}""", 200, "succeeded")]
    public async Task A_branch_that_does_not_run_is_checked_only_for_impossible_values(
        string put, int expected, string text)
    {
        var (status, body) = await node.PostAsync("v3/kv/txn", $$"""{"failure": [{"request_put": {{put}} }]}""");
        Assert.Equal(expected, status);
        Assert.Contains(text, body, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Only_strings_have_spaces()
    {
        await node.PutAllAsync(Enumerable.Range(0, 1500).Select(number => $"long/{number}"));
        var (_, list) = await node.PostAsync("v3/kv/range", """{"key":"bG9uZy8=","range_end":"bG9uZzA="}""");
        Assert.DoesNotContain(" ", list, StringComparison.Ordinal);
        Assert.Equal(1500, RangeResponse.Parser.ParseJson(list).Kvs.Count);

        await node.PostAsync("v3/auth/role/add", """{"name":"a \" b: \\"}""");
        var (_, roles) = await node.PostAsync("v3/auth/role/list", "{}");
        Assert.EndsWith("""},"roles":["a \" b: \\"]}""", roles, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_snapshot_is_a_stream_of_blobs()
    {
        var (status, body) = await node.PostAsync("v3/maintenance/snapshot", "{}");
        Assert.Equal(200, status);
        var blobs = body.Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => Convert.FromBase64String((string)JsonNode.Parse(line)!["result"]!["blob"]!)).ToList();
        Assert.Equal(SHA256.HashData([.. blobs[..^1].SelectMany(blob => blob)]), blobs[^1]);
    }

    [Fact]
    public async Task Each_response_of_a_stream_is_a_chunk_of_its_own()
    {
        var revision = await node.PutAsync("c", new string('v', 100_000));
        var body = $$"""{"create_request": {"key": "Yw==", "start_revision": {{revision}} } }""";
        using var client = new TcpClient();
        await client.ConnectAsync(IPEndPoint.Parse(node.Endpoint));
        await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes(
            $"POST /v3/watch HTTP/1.1\r\nHost: localhost\r\nContent-Length: {body.Length}\r\n\r\n{body}"));

        using var reader = new StreamReader(client.GetStream());
        var text = "";
        while (!text.Contains("events", StringComparison.Ordinal))
            text += $"{await reader.ReadLineAsync() ?? throw new EndOfStreamException(text)}\n";
        Assert.Matches("created.*\n\n[0-9a-f]+\n{\"result.*events.*]}}\n", text);
    }
}
