using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>
/// Keeps a store whose history has no limit of its own within the quota. Replicas do not agree on the size of the
/// history, so the leader decides: it proposes the alarm NOSPACE before the write, and all replicas refuse the write
/// because of the alarm. Writes that are already in the log may still exceed the quota.
/// </summary>
/// <remarks>
/// The leader cannot simply reject the request, because an earlier attempt of it may have been applied.
/// </remarks>
internal sealed class SpaceGuard(KvServer server)
{
    /// <summary>Any lease exceeds this quota.</summary>
    private static readonly KvLimits _noRoom = new() { MaxStoreBytes = 1 };

    private bool _isRaising;

    /// <summary>Whether a request would exceed the quota, and no alarm says so yet.</summary>
    public bool Overflows(KvRequest request) =>
        server.Limits.MaxStoreBytes is > 0 and var quota && KvAlarms.CostOf(request) is > 0 and var cost
        && server.UsedBytes + cost > quota && server.StateMachine.Alarms.Raised.Count == 0;

    /// <summary>Returns what to propose for a write that overflows, so that the replicas refuse it.</summary>
    /// <remarks>
    /// Unless all members know alarms, a command that every release refuses takes the write's place. It has the write's
    /// number, so a retry of an applied write still gets its result.
    /// </remarks>
    public KvCommand Refuse(KvCommand command)
    {
        if (!server.AllHaveEtcdRules())
            return command with { Request = KvRequest.GrantLease(TimeSpan.FromSeconds(1)), Limits = _noRoom };
        Raise();
        return command;
    }

    private async void Raise()
    {
        if (_isRaising)
            return;
        _isRaising = true;
        await server.RaiseAsync(KvAlarmKind.NoSpace, server.Replica.Raft.Id);
        _isRaising = false;
    }
}
