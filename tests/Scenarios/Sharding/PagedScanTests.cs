using RaftKv.KeyValue;
using Xunit;
using static RaftKv.Scenarios.Maintenance.OperatorLab;

namespace RaftKv.Scenarios.Sharding;

public sealed class PagedScanTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(4)]
    public void Later_pages_show_the_revision_of_the_first(int shards) => Run(lab =>
    {
        var nodes = lab.Found(3, shards);
        lab.PutAll(nodes, "before");
        List<string> values = [];

        lab.Ask(nodes, async clerk =>
        {
            for (var range = new KvScan { Limit = 7 }; range is not null;)
            {
                var page = await clerk.ScanAsync(range);
                values.AddRange(page.Items.Select(item => item.GetString()));
                range = page.RestOf(range);
                for (var key = 0; key < Keys; key++)
                    await clerk.PutAsync($"key{key}", "after");
            }
        });

        Assert.Equal(Enumerable.Repeat("before", Keys), values);
    });
}
