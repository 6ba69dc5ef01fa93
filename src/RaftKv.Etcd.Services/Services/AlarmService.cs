using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.Etcd.Users;
using RaftKv.KeyValue;
using RaftKv.Server;
using AlarmAction = RaftKv.Etcd.Protocol.AlarmRequest.Types.AlarmAction;

namespace RaftKv.Etcd.Services;

/// <summary>The method <c>Alarm</c> of the service <c>Maintenance</c>: lists, raises and disarms alarms.</summary>
internal sealed class AlarmService(Store store)
{
    public Method Method =>
        Method.SelfChecking(
            "/etcdserverpb.Maintenance/Alarm", "maintenance/alarm", AlarmRequest.Parser, AnswerAsync) with
        {
            Action = "Changing an alarm",
        };

    /// <summary>The alarms that this member knows, in the words of etcd's status.</summary>
    public static IEnumerable<string> Describe(KvStateMachine machine) => machine.Alarms.Raised.Select(
        alarm => alarm.Member == 0 ? $"alarm:{alarm.Name} " : $"memberID:{alarm.Member} alarm:{alarm.Name} ");

    private static AlarmMember ToMember(KvAlarm alarm) =>
        new() { MemberID = alarm.Member, Alarm = (AlarmType)alarm.Kind };

    private async ValueTask<AlarmResponse> AnswerAsync(AlarmRequest request, Call call)
    {
        var (lists, raises) = (request.Action == AlarmAction.Get, request.Action == AlarmAction.Activate);
        call.Action = lists ? null : $"{(raises ? "Raising" : "Disarming")} the alarm {request.Alarm}";
        if (call.Access is { } access && !lists)
            access.RequireRoot();
        if (!Enum.IsDefined(request.Action) || !Enum.IsDefined(request.Alarm))
            throw EtcdException.Of(GrpcStatus.InvalidArgument, "unknown alarm or action");
        // Any linearizable read brings this member up to date. It works with a leader that knows no alarms, too.
        var read = await store.ExecuteAsync(KvRequest.Get(UserRules.Key), call.Cancellation);
        var raised = await store.ReadStateAsync(() => store.StateMachine.Alarms.Raised, call);
        var response = new AlarmResponse { Header = store.Header(read.Revision) };
        var asked = new KvAlarm((KvAlarmKind)request.Alarm, request.MemberID);
        if (lists)
        {
            response.Alarms.Add(
                raised.Where(alarm => request.Alarm == AlarmType.None || alarm.Kind == asked.Kind).Select(ToMember));
        }
        else if (raises ? request.Alarm != AlarmType.None : raised.Contains(asked))
        {
            var result = await store.ExecuteAsync(asked.ToRequest(raises), call.Cancellation);
            if (raises || result.Succeeded)
                response.Alarms.Add(ToMember(asked));
        }

        return response;
    }
}
