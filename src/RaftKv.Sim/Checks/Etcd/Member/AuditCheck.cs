using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.Server;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Checks.Etcd;

/// <summary>Requires an audit line for each administrative call of the etcd API that succeeds or is denied.</summary>
internal sealed class AuditCheck(Scheduler scheduler, Action<string, string> fail)
{
    public const string Property = "each administrative call is audited";

    private (long Event, LoggedLine? Line) _last;
    private int _lines;

    public void Logged(LoggedLine line)
    {
        if (line.Event != "LogCall")
            return;
        _last = (scheduler.EventCount, line);
        _lines++;
    }

    /// <summary>Call this in the callback that ends a call.</summary>
    public void Check(OpenCall call, EtcdException? failure)
    {
        // Only failures have a rate limit.
        var needsLine = failure is null
            || (PermissionFact.RefusalIn(failure.Message) is not null && _lines < AuditLog.Burst);
        if (!needsLine || !IsAdministrative(call.Exchange))
            return;

        var line = _last.Event == scheduler.EventCount ? _last.Line : null;
        _last = default;
        if (line is null)
            fail(Property, $"does not log {call}, which {(failure is null ? "has succeeded" : "is denied")}");
        else if (Equals(line["Outcome"], "Ok") != (failure is null))
            fail(Property, $"logs the wrong outcome of {call}: {line}");
        else if (call.Served.User is { } user && !$"{line["Client"]}".Contains(user, StringComparison.Ordinal))
            fail(Property, $"does not name the user of {call}: {line}");
    }

    private static bool IsAdministrative(Exchange call) => call.Request
        is AuthEnableRequest or AuthDisableRequest or AuthUserAddRequest or AuthUserDeleteRequest
        or AuthUserChangePasswordRequest or AuthUserGrantRoleRequest or AuthUserRevokeRoleRequest
        or AuthRoleAddRequest or AuthRoleDeleteRequest or AuthRoleGrantPermissionRequest
        or AuthRoleRevokePermissionRequest or AlarmRequest { Action: not AlarmRequest.Types.AlarmAction.Get }
        or MemberAddRequest or MemberRemoveRequest or MemberUpdateRequest or MemberPromoteRequest
        or MoveLeaderRequest or SnapshotRequest;
}
