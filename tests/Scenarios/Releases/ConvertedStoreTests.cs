using System.Text;
using RaftKv.Client;
using RaftKv.KeyValue;
using Xunit;

namespace RaftKv.Scenarios.Releases;

/// <summary>
/// Release 0.10.0 converted a plain store into four shards, and restored two replicas of each onto three nodes, which
/// were then killed.
/// </summary>
public sealed class ConvertedStoreTests
{
    private readonly ReleasedCluster _store = new("63d0f2d-converted", nodes: 3, firstPort: 30431);

    [Fact]
    public void The_directories_open_with_their_keys_revisions_and_lease() => _store.Open(AssertStoreAsync);

    [Fact]
    public void The_converted_backup_is_restored() => _store.Restore("converted.backup", AssertStoreAsync);

    private async Task AssertStoreAsync(Clerk clerk)
    {
        var page = await clerk.ScanAsync(new KvScan());
        var rows =
            from item in page.Items
            let value = Encoding.UTF8.GetString(item.Value.Span)
            select $"{item.Key}\t{value}\t{item.CreateRevision}\t{item.ModRevision}\t{item.Version}";
        Assert.Equal(_store.Rows("expected.txt"), rows);

        var leased = Assert.Single(page.Items, item => item.Lease != 0);
        var lease = await clerk.GetLeaseAsync(leased.Lease);
        Assert.Equal("leased", $"{Assert.Single(lease!.Keys)}");

        foreach (var item in page.Items)
            Assert.True((await clerk.DeleteAsync(item.Key)).Existed);
    }
}
