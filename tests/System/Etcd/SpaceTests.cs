using System.Net;
using RaftKv.Client;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Node.Startup;
using RaftKv.Rigs;
using Xunit;
using ServingStatus = RaftKv.Etcd.Protocol.HealthCheckResponse.Types.ServingStatus;

namespace RaftKv.SystemTests.Etcd;

/// <summary>The options of history, the quota and the alarms of a real node.</summary>
public sealed class SpaceTests
{
    private static readonly string _large = new('.', 100_000);

    [EtcdctlFact]
    public Task A_store_that_history_has_filled_gets_out_of_NOSPACE_as_in_etcds_manual() => RunAsync(
        options => (options.MaxHistoryMegabytes, options.MaxStoreMegabytes) = (0, 1),
        async node =>
        {
            var revision = 0L;
            for (var i = 0; i < 10; i++)
                revision = await node.PutAsync("key", _large);
            var full = await Assert.ThrowsAsync<GrpcFailure>(() => node.PutAsync("key", _large));
            Assert.Equal("8 etcdserver: mvcc: database space exceeded", full.Message);
            var refused = await Assert.ThrowsAsync<KvRejectedException>(async () => await node.Clerk.PutAsync("a", ""));
            Assert.Equal(KvReason.NoSpace, refused.Refusal?.Reason);

            await node.StopAsync();
            node.Start();
            await Eventually.HoldsAsync("the node is ready", async () => await GetAsync(node, "/readyz") is (200, _));

            var alarm = await RunAsync(node, "alarm", "list");
            Assert.Matches(@"^memberID:\d+ alarm:NOSPACE \n$", alarm);
            Assert.Contains(alarm.TrimEnd(), await RunAsync(node, "endpoint", "status"), StringComparison.Ordinal);
            await Eventually.EqualsAsync(
                (503, """{"health":"false","reason":"ALARM NOSPACE"}"""), () => GetAsync(node, "/health"));
            await AwaitOkAsync(node, "/health?exclude=NOSPACE&serializable=true");
            Assert.Equal($"compacted revision {revision}\n", await RunAsync(node, "compact", $"{revision}"));
            Assert.StartsWith("Finished", await RunAsync(node, "defrag"), StringComparison.Ordinal);
            await Assert.ThrowsAsync<GrpcFailure>(() => node.PutAsync("key", ""));
            Assert.Equal(alarm, await RunAsync(node, "alarm", "disarm"));
            Assert.Equal(revision + 1, await node.PutAsync("key", _large));
            await AwaitOkAsync(node, "/health");
        });

    [Fact]
    public Task CORRUPT_makes_a_node_unready_and_refuses_deletions() => RunAsync(
        _ => { },
        async node =>
        {
            await Eventually.EqualsAsync(ServingStatus.Serving, () => CheckAsync(node));
            var (_, raised) = await node.PostAsync(
                "v3/maintenance/alarm", """{"action":"ACTIVATE","memberID":"7","alarm":"CORRUPT"}""");

            Assert.Contains("""[{"memberID":"7","alarm":"CORRUPT"}]""", raised, StringComparison.Ordinal);
            var failure = await Assert.ThrowsAsync<GrpcFailure>(() => node.DeleteAllAsync("ready"));
            Assert.Equal("15 etcdserver: corrupt cluster", failure.Message);
            var (status, text) = await GetAsync(node, "/readyz");
            Assert.Equal(503, status);
            Assert.Contains("[-]data_corruption failed", text, StringComparison.Ordinal);
            await AwaitOkAsync(node, "/readyz?exclude=data_corruption");
            await AwaitOkAsync(node, "/livez");
            Assert.Equal(ServingStatus.NotServing, await CheckAsync(node));
            Assert.Equal(400, (await node.PostAsync("v3/maintenance/alarm", """{"action":1,"alarm":9}""")).Status);
        });

    [Fact]
    public Task History_beyond_its_limit_is_compacted_and_never_refuses_a_write() => RunAsync(
        options => (options.MaxHistoryMegabytes, options.MaxStoreMegabytes) = (1, 1),
        async node =>
        {
            var first = await node.PutAsync("key", _large);
            for (var i = 0; i < 30; i++)
                await node.PutAsync("key", _large);

            await AwaitCompactionAsync(node, first);
        });

    [Fact]
    public Task Old_history_is_compacted() => RunAsync(
        options => (options.MaxHistoryMegabytes, options.KeepHistorySeconds) = (0, 1),
        async node => await AwaitCompactionAsync(node, await node.PutAsync("key", "") - 1));

    private static async Task RunAsync(Action<NodeOptions> configure, Func<EtcdNode, Task> test)
    {
        var node = new EtcdNode { Configure = configure, HttpPort = LoopbackPorts.First(1) };
        await node.InitializeAsync();
        try
        {
            await test(node);
        }
        finally
        {
            await node.DisposeAsync();
        }
    }

    private static Task<string> RunAsync(EtcdNode node, params string[] arguments) =>
        Etcdctl.RunAsync(node.Endpoint, "", arguments);

    private static async Task<ServingStatus> CheckAsync(EtcdNode node) => (await node.Client.CallAsync(
        "/grpc.health.v1.Health/Check", new HealthCheckRequest(), HealthCheckResponse.Parser)).Status;

    private static Task AwaitCompactionAsync(EtcdNode node, long revision) => Eventually.HoldsAsync(
        $"revision {revision} is compacted",
        async () => (await Record.ExceptionAsync(
            () => node.RangeAsync(new RangeRequest { Key = EtcdNode.Bytes("key"), Revision = revision })))?.Message
            == "11 etcdserver: mvcc: required revision has been compacted");

    /// <summary>On a busy machine, a slow flush can fail one probe.</summary>
    private static Task AwaitOkAsync(EtcdNode node, string page) =>
        Eventually.EqualsAsync(200, async () => (await GetAsync(node, page)).Status);

    /// <summary>Reads a page from both ports, which must agree. Its status is 0 while one of them is closed.</summary>
    private static async Task<(int Status, string Text)> GetAsync(EtcdNode node, string page)
    {
        using var http = new HttpClient();
        try
        {
            using var etcd = await http.GetAsync(new Uri($"http://{node.Endpoint}{page}"));
            using var own = await http.GetAsync(new Uri($"http://{IPAddress.Loopback}:{node.HttpPort}{page}"));
            var text = (await etcd.Content.ReadAsStringAsync()).TrimEnd();
            return (etcd.StatusCode == own.StatusCode ? (int)etcd.StatusCode : 0, text);
        }
        catch (HttpRequestException)
        {
            return (0, "");
        }
    }
}
