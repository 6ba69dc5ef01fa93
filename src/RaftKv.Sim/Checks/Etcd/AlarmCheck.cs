using System.Collections.Immutable;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Oracle;
using AlarmAction = RaftKv.Etcd.Protocol.AlarmRequest.Types.AlarmAction;

namespace RaftKv.Sim.Checks.Etcd;

/// <summary>
/// Compares each call with the alarms that were raised while it ran. The model has no alarms. It does not get the calls
/// that they refuse, so it notices if one of them has changed something.
/// </summary>
internal static class AlarmCheck
{
    private static readonly EtcdError _noSpace =
        new((int)GrpcStatus.ResourceExhausted, "etcdserver: mvcc: database space exceeded");

    private static readonly EtcdError _corrupt = new((int)GrpcStatus.DataLoss, "etcdserver: corrupt cluster");

    /// <summary>Whether an alarm or the quota has refused a call.</summary>
    public static bool IsRefused(Exchange call) => call.Error == _noSpace || call.Error == _corrupt;

    /// <summary>The calls for the model. A refused lock stays if it may have written before the alarm.</summary>
    public static IEnumerable<Exchange> WithoutRefusals(IEnumerable<Exchange> calls, SpaceLog log) =>
        from call in calls
        where !IsRefused(call) || (Line.Of(call.Request) is not null && AlarmsDuring(call, log).Exists(IsCalm))
        select IsRefused(call) ? WithUnknownOutcome(call) : call;

    /// <returns>The first wrong answer; null if there is none.</returns>
    public static Finding? Run(IEnumerable<Exchange> calls, SpaceLog log) => (
        from call in calls
        where !call.IsUnknown
        let problem = Problem(call, log)
        where problem is not null
        select new Finding(call.EndedTicks, EtcdProperties.Alarms,
            $"{call} is answered {CallText.Of(new Answer(call.Response, call.Error))}, but {problem}"))
        .MinBy(finding => finding.Ticks);

    private static bool IsCalm(ImmutableHashSet<(AlarmType Kind, ulong Member)> raised) => raised.IsEmpty;

    private static List<ImmutableHashSet<(AlarmType Kind, ulong Member)>> AlarmsDuring(Exchange call, SpaceLog log) =>
    [
        .. log.Alarms.Skip(log.Alarms.FindLastIndex(state => state.Ticks < call.CalledTicks))
            .TakeWhile(state => state.Ticks <= call.EndedTicks).Select(state => state.Raised),
    ];

    private static string? Problem(Exchange call, SpaceLog log)
    {
        var states = AlarmsDuring(call, log);
        var corrupt = states.Count(state => state.Any(alarm => alarm.Kind == AlarmType.Corrupt));
        var grows = KeyCalls.PartsOf(call.Request).Any(
            part => part is PutRequest or LeaseGrantRequest or LockRequest or CampaignRequest or ProclaimRequest);
        var changes = grows || KeyCalls.PartsOf(call.Request).Any(
            part => part is DeleteRangeRequest or CompactionRequest or LeaseRevokeRequest or UnlockRequest
                or ResignRequest);
        if (call.Error == _noSpace)
        {
            return !grows ? "it needs no space"
                : states.TrueForAll(IsCalm) && !log.HasQuota ? "the store has no quota, and no alarm is raised"
                : null;
        }

        if (call.Error == _corrupt)
            return changes && corrupt > 0 ? null : "it changes nothing, or that alarm is not raised";
        if (call is { Request: AlarmRequest request, Response: AlarmResponse response })
        {
            var listed = response.Alarms.Select(alarm => (alarm.Alarm, alarm.MemberID)).ToList();
            return states.Exists(state => request.Action switch
            {
                AlarmAction.Get => state.Where(alarm => request.Alarm == AlarmType.None || alarm.Kind == request.Alarm)
                    .Order().SequenceEqual(listed),
                var action => state.Contains((request.Alarm, request.MemberID)) == (action == AlarmAction.Activate),
            }) ? null : $"the alarms were [{string.Join(", ", states[^1].Order())}]";
        }

        return call.Response is not null
            && ((grows && states.TrueForAll(state => !state.IsEmpty)) || (changes && corrupt == states.Count))
            ? "an alarm was raised all the time"
            : null;
    }

    private static Exchange WithUnknownOutcome(Exchange call)
    {
        var copy = new Exchange(call.Name, call.Member, call.Path) { Login = call.Login };
        copy.Requests.AddRange(call.Requests);
        return copy;
    }
}
