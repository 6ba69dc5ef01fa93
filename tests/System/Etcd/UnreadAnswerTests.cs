using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Google.Protobuf;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.Rigs;
using Xunit;
using static RaftKv.Rigs.EtcdNode;
using static RaftKv.SystemTests.Etcd.Http2Frames;

namespace RaftKv.SystemTests.Etcd;

/// <summary>
/// A call stays in the account while Kestrel keeps its response. The node learns of the departure from the return of a
/// buffer, which Kestrel does not document. This test fails if another version of Kestrel does it differently.
/// </summary>
public sealed class UnreadAnswerTests(EtcdNode node) : IClassFixture<EtcdNode>
{
    private const int Calls = 50;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Ended_calls_are_counted_until_their_client_reads_or_leaves(bool reads)
    {
        await node.PutAsync("key", "value");
        await Eventually.HoldsAsync("earlier calls are released", async () => await RequestBytesAsync() == 0);
        var before = await MetricAsync("grpc_server_handled_total", "grpc_method=\"Range\"");
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPEndPoint.Parse(node.Endpoint));
        await socket.SendAsync((byte[])[.. Preface, .. StreamWindow(bytes: 0)]);

        for (var call = 0; call < Calls; call++)
            await socket.SendAsync(Get(stream: 1 + (2 * call)));

        await Eventually.HoldsAsync("the calls have ended", async () =>
            await MetricAsync("grpc_server_handled_total", "grpc_method=\"Range\"") >= before + Calls);
        Assert.InRange(await RequestBytesAsync(), Calls * 8_000, Calls * 16_000);
        if (reads)
            await socket.SendAsync(StreamWindow(bytes: 65_535));
        else
            socket.Close();
        await Eventually.HoldsAsync("the calls are released", async () => await RequestBytesAsync() == 0);
    }

    [Fact]
    public async Task Unread_pages_are_counted_and_only_a_few_of_them_are_built()
    {
        await Eventually.HoldsAsync("earlier calls are released", async () => await RequestBytesAsync() == 0);
        var pageBytes = (await MetricsPageAsync()).Length;
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPEndPoint.Parse(node.Endpoint));
        await socket.SendAsync((byte[])[.. Preface, .. StreamWindow(bytes: 0)]);

        for (var call = 0; call < Calls; call++)
            await socket.SendAsync(GetMetrics(stream: 1 + (2 * call)));

        var least = (Calls * HttpCall.CallBytes) + pageBytes;
        await Eventually.HoldsAsync("the pages are counted", async () => await RequestBytesAsync() >= least);
        Assert.InRange(await RequestBytesAsync(), least, least + (Calls / 2 * pageBytes));
        socket.Close();
        await Eventually.HoldsAsync("the pages are released", async () => await RequestBytesAsync() == 0);
    }

    private static byte[] GetMetrics(int stream)
    {
        byte[] headers =
        [
            .. Header(":method", "GET"), .. Header(":scheme", "http"), .. Header(":path", "/metrics"),
            .. Header(":authority", "node"),
        ];
        return Frame(type: 1, EndOfHeaders | EndOfStream, stream, headers);
    }

    private static byte[] Get(int stream)
    {
        var request = new RangeRequest { Key = Bytes("key") }.ToByteArray();
        return
        [
            .. Begin(stream, "/etcdserverpb.KV/Range"),
            .. Frame(type: 0, EndOfStream, stream, [0, .. BigEndian(request.Length), .. request]),
        ];
    }

    /// <summary>The memory of requests, without the one that asks for it.</summary>
    private async Task<double> RequestBytesAsync() =>
        await MetricAsync("raftkv_memory_bytes", "use=\"requests\"") - HttpCall.CallBytes;

    private async Task<string> MetricsPageAsync()
    {
        using var http = new HttpClient();
        return await http.GetStringAsync(new Uri($"http://{node.Endpoint}/metrics"));
    }

    private async Task<double> MetricAsync(string name, string label)
    {
        var page = await MetricsPageAsync();
        return page.Split('\n')
            .Where(line => line.StartsWith(name, StringComparison.Ordinal))
            .Where(line => line.Contains(label, StringComparison.Ordinal))
            .Sum(line => double.Parse(line[line.LastIndexOf(' ')..], CultureInfo.InvariantCulture));
    }
}
