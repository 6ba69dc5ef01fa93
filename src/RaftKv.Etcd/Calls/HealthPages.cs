using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Server;

namespace RaftKv.Etcd.Calls;

/// <summary>The node's health at etcd's paths.</summary>
/// <param name="probe">Runs the checks.</param>
/// <param name="raft">The node's core; <see langword="null"/> until the node has read its data.</param>
/// <param name="isTerse">Whether a healthy page says only "ok" without <c>?verbose</c>, as etcd's does.</param>
internal sealed class HealthPages(HealthProbe probe, Func<Raft?> raft, bool isTerse)
{
    private const string Read = "linearizable_read";

    /// <summary>The pages by path. Each gets the query of the URL.</summary>
    public Dictionary<string, Func<string, Task<Page>>> All => new()
    {
        ["/health"] = async query => Page.AsJson(await probe.HealthPageAsync(query)),
        ["/livez"] = LiveAsync,
        ["/livez/serializable_read"] = LiveAsync,
        ["/readyz"] = ReadyAsync,
        ["/readyz/data_corruption"] = query => Task.FromResult(Text(new(Corruption), query)),
        ["/readyz/linearizable_read"] = ReadAsync,
        ["/readyz/non_learner"] = query => Task.FromResult(Text(new(Learner), query)),
        ["/readyz/serializable_read"] = LiveAsync,
    };

    /// <summary>As in etcd, a learner is not ready for clients.</summary>
    private HealthResult[] Learner => raft() is { } core && core.Configuration.Find(core.Id)?.Role == MemberRole.Learner
        ? [new("non_learner", "this member is a learner; promote it")]
        : [];

    private HealthResult[] Corruption =>
    [
        .. from alarm in probe.Health?.Alarms() ?? []
           where alarm.Kind == KvAlarmKind.Corrupt
           select new HealthResult("data_corruption", $"{alarm.Refusal}"),
    ];

    private async Task<Page> LiveAsync(string query) => Text(await probe.LiveAsync(), query);

    private async Task<Page> ReadyAsync(string query)
    {
        // A probe that leaves out etcd's only check with a majority must not fail on ours.
        var excluded = HealthProbe.Parameters(query).Contains($"exclude={Read}") ? $"{query}&exclude=commit" : query;
        return Text(await probe.ReadyPageAsync(excluded, Learner), query);
    }

    private async Task<Page> ReadAsync(string query)
    {
        var report = await probe.ReadyAsync();
        HealthResult[] read = [.. report.Results.Where(result => result.Check == Read)];
        // A node that starts, or whose loop is stuck, has not tried to read.
        return Text(read.Length > 0 ? new HealthReport(read) : report, query);
    }

    private Page Text(HealthReport report, string query)
    {
        var page = Page.AsText(report);
        if (!isTerse || !report.IsHealthy)
            return page;
        var isVerbose = HealthProbe.Parameters(query).Any(each => each.Split('=')[0] == "verbose");
        return page with { Text = isVerbose ? $"{page.Text}ok\n" : "ok\n" };
    }
}
