using System.Globalization;
using System.Text.RegularExpressions;
using RaftKv.Rigs;
using RaftKv.Scheduling;
using Xunit;

namespace RaftKv.RepositoryTests.Documents;

/// <summary>A store that is sized by the manual or by the manifest raises no alert.</summary>
public sealed partial class SizingTests
{
    private const long MiB = 1 << 20;
    private const int KeyBytes = 40;

    private static readonly string _page = Repository.Read("docs/operate/sizing.md");

    public static TheoryData<string> Rows => [.. Row().Matches(_page).Select(row => row.Value)];

    [Fact]
    public void The_page_has_its_rows() => Assert.Equal(4, Rows.Count);

    [Theory]
    [MemberData(nameof(Rows))]
    public void A_row_follows_from_the_rule_and_raises_no_alert(string row)
    {
        var cells = row.Split('|', StringSplitOptions.TrimEntries);
        var quota = cells[5] == "the default" ? (long?)null : Amount(cells[5]);

        AssertNoAlert(keys: Amount(cells[1]), valueBytes: Amount(cells[2]), memoryBytes: Amount(cells[3]), quota);
    }

    [Fact]
    public void The_manifest_has_the_memory_for_the_store_that_it_names()
    {
        var manifest = Repository.Read("deploy/kubernetes/raftkv.yaml");
        var store = Regex.Match(manifest, @"Enough for ([\d,]+) keys of 40 bytes with values of (\d+) bytes").Groups;
        var memory = Regex.Match(manifest, @"limits: \{ memory: (\d+)Gi").Groups[1].Value;

        AssertNoAlert(Amount(store[1].Value), Amount(store[2].Value), Amount($"{memory} GiB"), quotaBytes: null);
    }

    private static void AssertNoAlert(long keys, long valueBytes, long memoryBytes, long? quotaBytes)
    {
        var residentBytes = keys * (140 + KeyBytes + (valueBytes < 1024 ? valueBytes : 64));
        var storeBytes = keys * (200 + KeyBytes + valueBytes);
        var factor = Number(Regex.Match(_page, @"Give each node ([\d.]+) times that sum, plus 64 MiB").Groups[1].Value);
        Assert.InRange(memoryBytes, (factor * residentBytes) + (64 * MiB), double.MaxValue);

        var heapBytes = Math.Min(memoryBytes / 4 * 3, memoryBytes - (128 * MiB));
        var policy = new MemoryPolicy(heapBytes);
        var fullness = Threshold("RaftKvStoreNearlyFull");
        Assert.InRange((double)storeBytes / (quotaBytes ?? policy.DefaultQuotaBytes), 0, fullness);
        Assert.InRange((double)residentBytes / (policy.StoreBytes - policy.HistoryIndexBytes), 0, fullness);
        Assert.InRange(
            (double)(residentBytes + policy.HistoryIndexBytes) / heapBytes, 0, Threshold("RaftKvMemoryNearlyFull"));
    }

    private static double Threshold(string alert)
    {
        var rules = Repository.Read("deploy/prometheus/raftkv-alerts.yml");
        return Number(Regex.Match(rules, $@"alert: {alert}.*?> (0\.\d+)", RegexOptions.Singleline).Groups[1].Value);
    }

    private static double Number(string text) => double.Parse(text, CultureInfo.InvariantCulture);

    private static long Amount(string text) => text.Split(' ') switch
    {
        [var number, "million"] => (long)(Number(number) * 1_000_000),
        [var number, "MiB"] => (long)(Number(number) * MiB),
        [var number, "GiB"] => (long)(Number(number) * 1024 * MiB),
        var words => (long)Number(words[0]),
    };

    [GeneratedRegex(@"^\| [\d,]+( million)? \| [\d,]+ bytes \|.*\|", RegexOptions.Multiline)]
    private static partial Regex Row();
}
