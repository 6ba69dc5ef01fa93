using System.Text;
using RaftKv.Client;
using RaftKv.KeyValue;
using Xunit;

namespace RaftKv.Scenarios.Releases;

/// <summary>
/// Real nodes of a732600 wrote these stores, and were killed. Today's nodes make no such logs: they lack a recorded
/// format, or end with a write that the leader has refused.
/// </summary>
public sealed class UnrecordedStoreTests
{
    [Theory]
    [InlineData("a732600-absent", 2, 30451)] // The third founder has never started.
    [InlineData("a732600-shards", 3, 30481)]
    [InlineData("a732600-memory", 2, 30461)] // The last entry is a put with a lowered quota.
    [InlineData("a732600-nospace", 2, 30461)] // The last entry is a grant in place of a put without memory.
    [InlineData("a732600-disk", 1, 30471)] // The last entry is a grant in place of a put without disk space.
    public void A_store_opens_with_exactly_its_confirmed_writes(string archive, int nodes, int firstPort)
    {
        var store = new ReleasedCluster(archive, nodes, firstPort);
        store.Open(clerk => AssertKeysAsync(clerk, store.Rows("expected.txt")));
    }

    [Fact]
    public void The_backup_of_a_store_with_shards_is_restored()
    {
        var store = new ReleasedCluster("a732600-shards", nodes: 3, firstPort: 30481);
        store.Restore("shards.backup", clerk => AssertKeysAsync(clerk, store.Rows("expected.txt")));
    }

    private static async Task AssertKeysAsync(Clerk clerk, string[] rows)
    {
        var found = new List<string>();
        for (var scan = new KvScan(); scan is not null;)
        {
            var page = await clerk.ScanAsync(scan);
            found.AddRange(
                from item in page.Items
                let letters = Encoding.UTF8.GetString([.. item.Value.ToArray().Distinct()])
                select $"{item.Key}\t{letters}\t{item.Value.Length}");
            scan = page.Next is { } next ? scan with { From = next } : null;
        }

        Assert.Equal(rows, found);
        Assert.Empty(await clerk.GetLeasesAsync());
        await clerk.PutAsync("new", "value");
        Assert.Equal("value", await clerk.GetStringAsync("new"));
    }
}
