using System.Text;
using RaftKv.Client;
using RaftKv.KeyValue;
using Xunit;

namespace RaftKv.Scenarios.Releases;

/// <summary>Release 0.9.0 grew this store of eight shards from three nodes to five, which were then killed.</summary>
public sealed class GrownStoreTests
{
    private readonly ReleasedCluster _store = new("74d4547-shards", nodes: 5, firstPort: 30401);

    [Fact]
    public void The_directories_open_with_their_keys_and_their_map() => _store.Open(AssertStoreAsync);

    [Fact]
    public void The_backup_is_restored_with_its_keys_and_its_map() => _store.Restore("shards.backup", AssertStoreAsync);

    private async Task AssertStoreAsync(Clerk clerk)
    {
        var page = await clerk.ScanAsync(new KvScan());
        var keys = page.Items.Select(item => $"{item.Key}\t{Encoding.UTF8.GetString(item.Value.Span)}");
        Assert.Equal(_store.Rows("expected.txt"), keys);

        var map = await clerk.GetShardMapAsync();
        var places = map!.Shards.Select((nodes, index) => $"{index + 1}\t{string.Join(' ', nodes)}");
        Assert.Equal(_store.Rows("places.txt"), places);

        foreach (var item in page.Items)
            Assert.True((await clerk.DeleteAsync(item.Key)).Existed);
    }
}
