using System.Text;
using RaftKv.Etcd.Protocol;
using RaftKv.Rigs;
using Xunit;
using static RaftKv.Rigs.EtcdNode;
using SortOrder = RaftKv.Etcd.Protocol.RangeRequest.Types.SortOrder;
using SortTarget = RaftKv.Etcd.Protocol.RangeRequest.Types.SortTarget;

namespace RaftKv.SystemTests.Etcd;

/// <summary>Behaviour that etcd's clients rely on and <c>etcdctl</c> does not show.</summary>
public sealed class KeyTests(EtcdNode node) : IClassFixture<EtcdNode>
{
    [Fact]
    public async Task A_sort_target_without_an_order_sorts_what_the_limit_has_left()
    {
        for (var i = 0; i < 4; i++)
            await node.PutAsync($"s/{"abcd"[i]}", $"{3 - i}");
        var request = new RangeRequest
        {
            Key = Bytes("s/"),
            RangeEnd = Bytes("s0"),
            Limit = 2,
            SortTarget = SortTarget.Value,
        };
        // etcd reads one key more than the limit, sorts, and then cuts.
        Assert.Equal("s/c s/b", await KeysAsync(request));
        request.SortOrder = SortOrder.Ascend;
        Assert.Equal("s/d s/c", await KeysAsync(request));
        request.SortOrder = SortOrder.Descend;
        Assert.Equal("s/a s/b", await KeysAsync(request));
    }

    [Fact]
    public async Task Filters_come_after_the_count_and_before_the_limit()
    {
        var first = await node.PutAsync("f/a", "");
        await node.PutAsync("f/b", "");
        var third = await node.PutAsync("f/c", "");
        var found = await node.RangeAsync(new RangeRequest
        {
            Key = Bytes("f/"),
            RangeEnd = Bytes("f0"),
            Limit = 1,
            MinCreateRevision = first + 1,
            MaxCreateRevision = third,
        });
        Assert.Equal((3, true, "f/b"), (found.Count, found.More, Assert.Single(found.Kvs).Key.ToStringUtf8()));
    }

    [Fact]
    public async Task A_long_range_is_complete_and_from_one_revision()
    {
        var value = new string('x', 10_000);
        for (var i = 0; i < 300; i++)
            await node.PutAsync($"long/{i:000}", value);
        var found = await node.RangeAsync(new RangeRequest { Key = Bytes("long/"), RangeEnd = Bytes("long0") });
        Assert.Equal((300, 300, false), (found.Count, found.Kvs.Count, found.More));
    }

    [Theory]
    [InlineData("put a, put a", "duplicate")]
    [InlineData("put a, delete a", "duplicate")]
    [InlineData("delete a, delete a", "")]
    [InlineData("put a, txn (put a)", "duplicate")]
    [InlineData("put a, txn (put b) else (put c)", "")]
    [InlineData("txn (put a) else (put a)", "")]
    [InlineData("txn (put a), txn (put a)", "duplicate")]
    [InlineData("txn (put a) else (delete a)", "")]
    [InlineData("txn (delete a), put a", "duplicate")]
    public async Task No_key_is_written_twice_in_a_transaction(string operations, string problem)
    {
        var request = new TxnRequest();
        request.Success.AddRange(Parse(operations));
        var run = node.Client.CallAsync("/etcdserverpb.KV/Txn", request, TxnResponse.Parser);
        if (problem.Length == 0)
            Assert.True((await run).Succeeded);
        else
            Assert.Equal(
                "3 etcdserver: duplicate key given in txn request",
                (await Assert.ThrowsAsync<GrpcFailure>(() => run)).Message);
    }

    [Fact]
    public async Task Inner_compares_see_the_state_before_the_transaction_and_inner_reads_see_its_writes()
    {
        await node.PutAsync("nested", "old");
        var inner = new TxnRequest();
        inner.Compare.Add(new Compare
        {
            Key = Bytes("nested"),
            Target = Compare.Types.CompareTarget.Value,
            Value = Bytes("old"),
        });
        inner.Success.Add(new RequestOp { RequestRange = new RangeRequest { Key = Bytes("nested") } });
        var request = new TxnRequest();
        request.Success.AddRange([Put("nested", "new"), new RequestOp { RequestTxn = inner }]);
        var response = await node.Client.CallAsync("/etcdserverpb.KV/Txn", request, TxnResponse.Parser);
        var nested = response.Responses[1].ResponseTxn;
        Assert.True(nested.Succeeded);
        Assert.Equal(response.Header.Revision, nested.Responses[0].ResponseRange.Kvs[0].ModRevision);
    }

    [Fact]
    public async Task JSON_requests_may_use_either_kind_of_names_and_unknown_ones()
    {
        using var http = new HttpClient();
        var body = $$"""
            { "key": "{{Base64("json")}}", "value": "{{Base64("1")}}", "prevKv": true, "prev_kv": true, "new": [1] }
            """;
        for (var i = 0; i < 2; i++)
        {
            // Without a content type, like a simple script.
            var content = new ByteArrayContent(Encoding.UTF8.GetBytes(body));
            var response = await http.PostAsync(new Uri($"http://{node.Endpoint}/v3/kv/put"), content);
            var text = await response.Content.ReadAsStringAsync();
            Assert.Contains("\"revision\":\"", text, StringComparison.Ordinal);
            Assert.Equal(i > 0, text.Contains("\"prev_kv\":{", StringComparison.Ordinal));
        }
    }

    [Theory]
    [InlineData("version", "application/json", "\"etcdserver\":\"3.")]
    [InlineData("health", "application/json", "{\"health\":\"true\",\"reason\":\"\"}")]
    [InlineData("metrics", "text/plain", "\netcd_server_has_leader 1\n")]
    public async Task Pages_are_where_etcd_has_them(string page, string type, string content)
    {
        using var http = new HttpClient();
        using var response = await Eventually.AnswerAsync(
            () => http.GetAsync(new Uri($"http://{node.Endpoint}/{page}")), answer => answer.IsSuccessStatusCode);
        Assert.Equal(type, response.Content.Headers.ContentType!.MediaType);
        Assert.Contains(content, await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Calls_are_counted_like_those_of_a_Clerk()
    {
        var (puts, scans) = await CountAsync();
        await node.PutAsync("counted", "1");
        await node.RangeAsync(new RangeRequest { Key = Bytes("counted") });
        Assert.Equal((puts + 1, scans + 1), await CountAsync());

        async Task<(double Puts, double Scans)> CountAsync()
        {
            using var http = new HttpClient();
            var metrics = new MetricsText(await http.GetStringAsync(new Uri($"http://{node.Endpoint}/metrics")));
            return (metrics["raftkv_operations_total{operation=\"put\",result=\"ok\"}"],
                metrics["raftkv_operations_total{operation=\"scan\",result=\"ok\"}"]);
        }
    }

    private static string Base64(string text) => Convert.ToBase64String(Encoding.UTF8.GetBytes(text));

    private static RequestOp Put(string key, string value) => new()
    {
        RequestPut = new PutRequest { Key = Bytes(key), Value = Bytes(value) },
    };

    private async Task<string> KeysAsync(RangeRequest request) =>
        string.Join(' ', (await node.RangeAsync(request)).Kvs.Select(item => item.Key.ToStringUtf8()));

    private static IEnumerable<RequestOp> Parse(string operations)
    {
        foreach (var operation in operations.Split(", "))
        {
            if (operation.StartsWith("txn", StringComparison.Ordinal))
            {
                var branches = operation["txn (".Length..^1].Split(") else (");
                var nested = new TxnRequest();
                nested.Success.AddRange(Parse(branches[0]));
                nested.Failure.AddRange(branches.Skip(1).SelectMany(Parse));
                yield return new RequestOp { RequestTxn = nested };
            }
            else if (operation.StartsWith("put", StringComparison.Ordinal))
            {
                yield return Put(operation[^1..], "");
            }
            else
            {
                yield return new RequestOp
                {
                    RequestDeleteRange = new DeleteRangeRequest { Key = Bytes(operation[^1..]) },
                };
            }
        }
    }
}
