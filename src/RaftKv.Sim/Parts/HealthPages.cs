using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Server;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Gives a cluster of three any mix of troubles. Each page must fail exactly the checks that they explain.
/// </summary>
internal sealed class HealthPages(Rig rig, LabCluster cluster)
{
    public async Task CheckAsync()
    {
        var server = cluster.Follower;
        var health = server.Node.Health;
        rig.Same("the members in the options", health.Configured, cluster.Founders.Members);
        var probe = new HealthProbe(rig.Platform.Loop, rig.Platform.Time);
        Require(await probe.ReadyAsync(), "start");
        probe.Health = health;
        await BreakDiskAsync(probe, server);

        KvAlarmKind[] alarms = [.. Enum.GetValues<KvAlarmKind>().Where(_ => rig.OneIn(2))];
        foreach (var alarm in alarms.SelectMany(kind => cluster.Founders.Members, (kind, member) => (kind, member.Id)))
            await cluster.Leader.RaiseAsync(alarm.kind, alarm.Id);
        await cluster.SettleAsync();
        var hasWrongAddress = rig.OneIn(2);
        var last = cluster.Founders.Members[^1];
        var address = hasWrongAddress ? "elsewhere" : last.Address.ToUpperInvariant();
        health.Configured = [last with { Address = address }, last with { Id = new NodeId(9) }];
        var isAlone = rig.OneIn(2);
        if (isAlone)
        {
            cluster.Servers.FindAll(other => other != server).ForEach(other => other.Dispose());
            await rig.SleepAsync(LabCluster.ElectionTimeout * 3);
        }

        string[] faults = isAlone && hasWrongAddress ? ["address"] : [];
        string[] failures = isAlone ? [.. faults, "linearizable_read"] : [];
        string[] raised = [.. alarms.Select(kind => $"{kind}".ToUpperInvariant())];
        string[] corruption = alarms.Contains(KvAlarmKind.Corrupt) ? ["data_corruption"] : [];
        rig.Equal("the number of faults", health.Faults.Count, faults.Length + alarms.Length);
        foreach (var name in raised)
            rig.Says("the faults", string.Concat(health.Faults), name);
        rig.Require(
            !(await probe.ReadyAsync()).ToText().Contains("no data", StringComparison.Ordinal), "data is missed");
        Require(await probe.LiveAsync());
        Require(await probe.ReadyPageAsync(""), [.. failures, .. corruption]);
        Require(await probe.HealthPageAsync("?serializable=true"), raised);
        Require(await probe.HealthPageAsync("?a=b&exclude=NOSPACE"), [.. failures, .. raised.Except(["NOSPACE"])]);
    }

    /// <summary>All members share the drill's disk and loop.</summary>
    private async Task BreakDiskAsync(HealthProbe probe, KvServer server)
    {
        var disk = rig.Host.DiskFaults;
        await rig.SleepAsync(Rig.Moment);
        disk.NextFlushFails = true;
        Require(await probe.ReadyAsync(), "disk");
        await rig.SleepAsync(HealthCheck.Timeout);
        disk.FlushesHangUntilTicks = (rig.Now + (HealthCheck.Timeout * 2)).Ticks;
        _ = cluster.Leader.ProposeAsync(LabCluster.Command(KvRequest.Get("k"))).AsTask();
        await rig.SleepAsync(Rig.Moment);
        Require(await probe.ReadyAsync(), "disk");
        rig.Equal("the commit index after a check", server.Replica.Raft.CommitIndex, server.Replica.Raft.LastIndex);
        await rig.SleepAsync(Rig.Moment);
        Require(await probe.ReadyAsync());

        var first = probe.LiveAsync();
        rig.Host.Time.Skip(HealthCheck.Timeout);
        Require(await probe.LiveAsync(), "loop");
        await first;
        await rig.SleepAsync(HealthCheck.Timeout);
    }

    private void Require(HealthReport report, params string[] failures)
    {
        var failed = report.Results.Where(result => result.Problem is not null).ToList();
        rig.Equal("the failed checks", string.Join(' ', failed.Select(each => each.Check)), string.Join(' ', failures));
        rig.Equal("the status of a page", report.HttpStatus, failures.Length == 0 ? 200 : 503);
        rig.Says("the page", report.ToJson(), $"\"reason\":\"{failed.FirstOrDefault().Failure ?? "\""}");
        rig.Require(
            !report.ToText().Contains($"{GroupId.First}", StringComparison.Ordinal), "a page names the only group");
    }
}
