using RaftKv.Etcd.Protocol;
using Xunit;
using static RaftKv.Scenarios.Etcd.EtcdNode;

namespace RaftKv.Scenarios.Etcd;

public sealed class WatchTests(EtcdNode node) : IClassFixture<EtcdNode>
{
    [Fact]
    public async Task Ids_are_chosen_by_the_client_or_counted_and_none_is_used_twice()
    {
        await using var stream = await OpenAsync();
        await CreateAsync(stream, "ids", id: 1);
        foreach (var expected in (string[])["0 True False", "2 True False", "-1 True True"])
        {
            await CreateAsync(stream, "ids", id: expected[0] == '-' ? 1 : 0);
            var response = (await stream.ReadAsync())!;
            if (response.WatchId == 1)
                response = (await stream.ReadAsync())!;
            Assert.Equal(expected, $"{response.WatchId} {response.Created} {response.Canceled}");
        }
    }

    [Fact]
    public async Task Filters_and_previous_values_are_as_asked_for()
    {
        var start = await node.PutAsync("filter", "1");
        await node.PutAsync("filter", "2");
        await DeleteAsync("filter");
        await using var stream = await OpenAsync();
        var request = new WatchCreateRequest { Key = Bytes("filter"), StartRevision = start, PrevKv = true };
        request.Filters.Add(WatchCreateRequest.Types.FilterType.Noput);
        await stream.WriteAsync(new WatchRequest { CreateRequest = request });
        Assert.True((await stream.ReadAsync())!.Created);
        var change = Assert.Single((await stream.ReadAsync())!.Events);
        Assert.Equal(
            (Event.Types.EventType.Delete, start + 2, 0, "2"),
            (change.Type, change.Kv.ModRevision, change.Kv.CreateRevision, change.PrevKv.Value.ToStringUtf8()));
    }

    [Fact]
    public async Task Progress_is_reported_after_all_changes_up_to_it()
    {
        await using var stream = await OpenAsync();
        await CreateAsync(stream, "progress", id: 0);
        Assert.True((await stream.ReadAsync())!.Created);
        long last = 0;
        for (var round = 0; round < 20; round++)
        {
            last = await node.PutAsync("progress", $"{round}");
            await stream.WriteAsync(new WatchRequest { ProgressRequest = new WatchProgressRequest() });
        }

        long seen = 0;
        while (true)
        {
            var response = (await stream.ReadAsync())!;
            if (response.WatchId >= 0)
            {
                seen = response.Events[^1].Kv.ModRevision;
                continue;
            }

            Assert.Empty(response.Events);
            Assert.InRange(response.Header.Revision, 0, seen);
            if (response.Header.Revision == last)
                break;
        }
    }

    /// <summary>Kestrel's default is 100 streams for a connection. Each waiting client takes one.</summary>
    [Fact]
    public async Task A_connection_has_room_for_many_streams()
    {
        var streams = new List<GrpcClient.Stream<WatchResponse>>();
        for (var i = 0; i < 150; i++)
        {
            streams.Add(await OpenAsync());
            await CreateAsync(streams[^1], "many", id: 0);
            Assert.True((await streams[^1].ReadAsync())!.Created);
        }

        var revision = await node.PutAsync("many", "");
        foreach (var stream in streams)
        {
            Assert.Equal(revision, (await stream.ReadAsync())!.Events[0].Kv.ModRevision);
            await stream.DisposeAsync();
        }
    }

    [Fact]
    public async Task A_cancelled_watch_is_silent()
    {
        await using var stream = await OpenAsync();
        await CreateAsync(stream, "cancelled", id: 0);
        Assert.True((await stream.ReadAsync())!.Created);
        await stream.WriteAsync(new WatchRequest { CancelRequest = new WatchCancelRequest { WatchId = 0 } });
        Assert.True((await stream.ReadAsync())!.Canceled);
        await node.PutAsync("cancelled", "");
        await CreateAsync(stream, "cancelled", id: 0);
        Assert.True((await stream.ReadAsync())!.Created);
    }

    private static ValueTask CreateAsync(GrpcClient.Stream<WatchResponse> stream, string key, long id) =>
        stream.WriteAsync(new WatchRequest
        {
            CreateRequest = new WatchCreateRequest { Key = Bytes(key), WatchId = id },
        });

    private Task<GrpcClient.Stream<WatchResponse>> OpenAsync() =>
        node.Client.OpenAsync("/etcdserverpb.Watch/Watch", WatchResponse.Parser);

    private Task<DeleteRangeResponse> DeleteAsync(string key) => node.Client.CallAsync(
        "/etcdserverpb.KV/DeleteRange", new DeleteRangeRequest { Key = Bytes(key) }, DeleteRangeResponse.Parser);
}
