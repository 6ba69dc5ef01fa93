using RaftKv.Etcd;
using RaftKv.Etcd.Protocol;
using RaftKv.Server;
using RaftKv.Sim.Etcd;
using RaftKv.Sim.Workload;
using static RaftKv.Etcd.Protocol.AlarmRequest.Types;

namespace RaftKv.Sim.Parts;

/// <summary>Makes an administrator's calls. With no other caller, their answers are known exactly.</summary>
internal sealed class MaintenanceDrill(Rig rig, EtcdLab lab)
{
    private readonly HashSet<AlarmMember> _raised = [];

    public async Task RunAsync(EtcdServices leader, EtcdServices follower)
    {
        for (var changes = 0; changes < 5; changes++)
        {
            var kind = rig.Any(AlarmType.None, AlarmType.Nospace, AlarmType.Nospace, AlarmType.Corrupt);
            await ChangeAsync(new AlarmMember { Alarm = kind, MemberID = rig.Any(0UL, 7UL) }, raises: !rig.OneIn(3));
        }

        await ListAsync();
        foreach (var alarm in _raised.ToList())
            await ChangeAsync(alarm, raises: false);
        var unknown = rig.Any<AlarmRequest>(new() { Action = (AlarmAction)3 }, new() { Alarm = (AlarmType)3 });
        rig.Says("the error", (await lab.CallAsync(leader, unknown, Login.Root)).Error?.Text, "unknown alarm");
        await SaveSnapshotAsync(leader);
        await MoveLeaderAsync(leader, follower);
    }

    /// <summary>A client that stops reading must not keep the history. Its attempt counts as no backup.</summary>
    private async Task SaveSnapshotAsync(EtcdServices leader)
    {
        var server = lab.Cluster.Leader;
        var stalls = rig.OneIn(2);
        var began = rig.Now;
        var call = new LabCall(leader, new SnapshotRequest(), Login.Root) { IsStalled = stalls };
        var failure = await call.End;
        // The rest of the file and its hash come last.
        foreach (var response in call.Responses.Cast<SnapshotResponse>().SkipLast(2))
            rig.Equal("the bytes of a part of a snapshot", response.Blob.Length, 16 * lab.Limits.SnapshotPageBytes);
        var patience = stalls ? TimeSpan.FromMinutes(1) : TimeSpan.Zero;
        rig.Between("the time for a snapshot", rig.Now - began, patience, patience + Rig.Moment);
        rig.Equal("the error of a snapshot", failure?.Message, stalls ? "etcdserver: request timed out" : null);
        rig.Equal("whether a backup is noted", server.Node.LastBackupSeconds > 0, !stalls);
        rig.Equal("the number of pins of the history", server.StateMachine.State.Pins, 0);
    }

    private async Task ChangeAsync(AlarmMember alarm, bool raises)
    {
        var action = raises ? AlarmAction.Activate : AlarmAction.Deactivate;
        var request = new AlarmRequest { Action = action, Alarm = alarm.Alarm, MemberID = alarm.MemberID };
        var isNamed = raises ? alarm.Alarm != AlarmType.None : _raised.Remove(alarm);
        if (raises && isNamed)
            _raised.Add(alarm);
        var response = await lab.AskAsync<AlarmResponse>(lab.AnyMember, request);
        rig.Equal($"the alarm in the answer to {action}", response.Alarms.SingleOrDefault(), isNamed ? alarm : null);
    }

    private async Task ListAsync()
    {
        var member = lab.AnyMember;
        var kind = rig.Any(Enum.GetValues<AlarmType>());
        var list = await lab.AskAsync<AlarmResponse>(member, new AlarmRequest { Alarm = kind });
        var expected = _raised.Where(alarm => kind == AlarmType.None || alarm.Alarm == kind).ToHashSet();
        rig.Require(expected.SetEquals(list.Alarms), $"the list of the alarms {kind} is wrong");
        var status = await lab.AskAsync<StatusResponse>(member, new StatusRequest());
        rig.Equal("the number of alarms in a status", status.Errors.Count, _raised.Count);
    }

    /// <summary>Each member knows the new leader, so no write may go to the former one.</summary>
    private async Task MoveLeaderAsync(EtcdServices former, EtcdServices successor)
    {
        var server = lab.Cluster.Leader;
        var request = new MoveLeaderRequest { TargetID = successor.Identity.Self };
        var response = await lab.AskAsync<MoveLeaderResponse>(former, request);
        rig.Equal("whether the answer lacks a header, as in etcd", response.Header is null, lab.Limits.HasEtcdFlags);
        await lab.Cluster.SettleAsync();
        var before = PutsAt(server);
        foreach (var member in new[] { former, successor })
            await lab.AskAsync<PutResponse>(member, new PutRequest { Key = EtcdLab.Bytes("k") });
        rig.Equal("the number of writes that go to a former leader", PutsAt(server) - before, 0L);
    }

    private static long PutsAt(KvServer server) => ServerMetrics.Read(server)
        .Where(metric => metric.Key.StartsWith("raftkv_operations_total put", StringComparison.Ordinal))
        .Sum(metric => metric.Value);
}
