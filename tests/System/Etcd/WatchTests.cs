using RaftKv.Etcd.Protocol;
using RaftKv.Rigs;
using Xunit;
using static RaftKv.Rigs.EtcdNode;

namespace RaftKv.SystemTests.Etcd;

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

    [Fact]
    public async Task Progress_does_not_overtake_the_changes_of_a_slow_client_after_a_compaction()
    {
        for (var i = 0; i < 16; i++)
            await node.PutAsync($"slow/{i}", new string('x', 1_000_000));
        await using var stream = await OpenAsync();
        await CreateAsync(stream, new() { Key = Bytes("slow/"), RangeEnd = EndOf("slow/"), PrevKv = true });
        await node.PutAsync("other", "");
        await node.CompactAsync(await node.PutAsync("other", ""));
        // The connection has no room for this response.
        await node.DeleteAllAsync("slow/");
        var last = await node.PutAsync("slow/last", "");
        await stream.WriteAsync(new WatchRequest { ProgressRequest = new WatchProgressRequest() });
        long seen = 0;
        WatchResponse response;
        while ((response = (await stream.ReadAsync())!).WatchId >= 0)
            seen = response.Events[^1].Kv.ModRevision;
        Assert.Equal((last, last), (seen, response.Header.Revision));
    }

    [Fact]
    public async Task A_client_that_is_ahead_of_the_member_gets_no_progress()
    {
        var start = await node.PutAsync("ahead", "") + 2;
        await using var stream = await OpenAsync();
        await CreateAsync(stream, new() { Key = Bytes("ahead"), StartRevision = start });
        await stream.WriteAsync(new WatchRequest { ProgressRequest = new WatchProgressRequest() });
        await CreateAsync(stream, new() { Key = Bytes("another") });
        await node.PutAsync("ahead", "too early");
        await node.PutAsync("ahead", "wanted");
        Assert.Equal(start, Assert.Single((await stream.ReadAsync())!.Events).Kv.ModRevision);
    }

    [Theory]
    [InlineData(false, "5 False")]
    [InlineData(true, "2 True, 2 True, 1 False")]
    public async Task A_large_revision_comes_in_fragments_on_request(bool fragment, string expected)
    {
        for (var i = 0; i < 5; i++)
            await node.PutAsync($"fragment/{i}", new string('x', 600_000));
        await using var stream = await OpenAsync();
        var request = new WatchCreateRequest { Key = Bytes("fragment/"), RangeEnd = EndOf("fragment/"), PrevKv = true };
        await CreateAsync(stream, new(request) { Fragment = fragment });
        await node.DeleteAllAsync("fragment/");
        var parts = new List<WatchResponse>();
        do
            parts.Add((await stream.ReadAsync())!);
        while (parts[^1].Fragment);
        Assert.Equal(expected, string.Join(", ", parts.Select(part => $"{part.Events.Count} {part.Fragment}")));
    }

    [Fact]
    public async Task A_watch_from_a_compacted_revision_is_cancelled_and_keeps_its_id_until_it_is_freed()
    {
        var first = await node.PutAsync("compacted", "");
        await node.CompactAsync(await node.PutAsync("compacted", ""));
        await using var stream = await OpenAsync();
        await CreateAsync(stream, new() { Key = Bytes("compacted"), StartRevision = first, WatchId = 7 });
        var response = (await stream.ReadAsync())!;
        Assert.Equal((7, true, first + 1), (response.WatchId, response.Canceled, response.CompactRevision));
        await CreateAsync(stream, "compacted", 7);
        Assert.Contains("duplicate watch ID", (await stream.ReadAsync())!.CancelReason, StringComparison.Ordinal);
        await stream.WriteAsync(new WatchRequest { CancelRequest = new() { WatchId = 7 } });
        Assert.True((await stream.ReadAsync())!.Canceled);
        await CreateAsync(stream, new() { Key = Bytes("compacted"), WatchId = 7 });
    }

    /// <summary>Creates a watch, and checks that the next response confirms it.</summary>
    private static async Task CreateAsync(GrpcClient.Stream<WatchResponse> stream, WatchCreateRequest request)
    {
        await stream.WriteAsync(new WatchRequest { CreateRequest = request });
        var response = (await stream.ReadAsync())!;
        Assert.Equal((true, false), (response.Created, response.Canceled));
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
