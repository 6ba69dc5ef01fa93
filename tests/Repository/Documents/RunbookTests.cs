using System.Text.RegularExpressions;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.RepositoryTests.Documents;

/// <summary>An alert must say what to do, because it may wake somebody up.</summary>
public sealed partial class RunbookTests
{
    [Fact]
    public void Every_alert_has_a_runbook_entry()
    {
        var alerts = Alert().Matches(Repository.Read("deploy/prometheus/raftkv-alerts.yml"))
            .Select(alert => alert.Groups[1].Value).Order(StringComparer.Ordinal).ToArray();
        var entries = Entry().Matches(Repository.Read("docs/operate/monitoring.md"))
            .Select(entry => entry.Groups[1].Value).Order(StringComparer.Ordinal);
        Assert.NotEmpty(alerts);
        Assert.Equal(alerts, entries);
    }

    [GeneratedRegex(@"- alert: (\w+)")]
    private static partial Regex Alert();

    [GeneratedRegex(@"^\| `(RaftKv\w+)` \|", RegexOptions.Multiline)]
    private static partial Regex Entry();
}
