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

    /// <summary>The member that the alarm names.</summary>
    public ulong Member { get; set; } = (ulong)server.Replica.Raft.Id.Value;

    /// <summary>Whether a request would exceed the quota, and no alarm says so yet.</summary>
    public bool Overflows(KvRequest request) =>
        server.Limits.MaxStoreBytes is > 0 and var quota && KvAlarms.CostOf(request) is > 0 and var cost
        && server.UsedBytes + cost > quota && server.StateMachine.Alarms.Raised.Count == 0;

    /// <summary>Returns what to propose for a write that overflows, so that the replicas refuse it.</summary>
    /// <param name="command">The write.</param>
    /// <param name="mayRaiseAlarm">
    /// Whether all members know alarms. Otherwise a command that every release refuses takes the write's place. It has
    /// the write's number, so a retry of an applied write still gets its result.
    /// </param>
    public KvCommand Refuse(KvCommand command, bool mayRaiseAlarm)
    {
        if (!mayRaiseAlarm)
            return command with { Request = KvRequest.GrantLease(TimeSpan.FromSeconds(1)), Limits = _noRoom };
        Raise();
        return command;
    }

    private async void Raise()
    {
        if (_isRaising)
            return;
        _isRaising = true;
        var request = new KvAlarm(KvAlarmKind.NoSpace, Member).ToRequest(isRaised: true);
        await server.ProposeAsync(new KvCommand(request, default, new RequestId(1), new RequestId(1)));
        _isRaising = false;
    }
}
