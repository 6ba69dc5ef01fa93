using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>
/// Keeps a store within the members' memory, and a history without a limit of its own within the quota. Replicas agree
/// on neither, so the leader decides: it proposes the alarm NOSPACE before the write, or lowers the quota in the
/// command, and all replicas refuse the write because of that. Writes that are already in the log may exceed the quota.
/// </summary>
/// <remarks>
/// The leader cannot simply reject the request, because an earlier attempt of it may have been applied.
/// </remarks>
internal sealed class SpaceGuard(KvServer server, MemoryGuard memory, bool historyCounts)
{
    /// <summary>Any lease exceeds this quota.</summary>
    private static readonly KvLimits _noRoom = new() { MaxStoreBytes = OlderRefusals.NoRoomQuota };

    private bool _isRaising;

    /// <summary>The smallest size that the store has had in one term, since its memory became full.</summary>
    private (Term Term, long Bytes) _smallest;

    /// <summary>Returns what to propose for a command. It differs if the store has no room for the command.</summary>
    /// <param name="command">The command with the leader's limits.</param>
    /// <param name="memoryCost">See <see cref="MemoryGuard.CostOf"/>.</param>
    /// <returns><see langword="null"/> if earlier writes may take the room, so that the client must retry.</returns>
    public KvCommand? Admit(KvCommand command, long memoryCost)
    {
        var hasAlarms = historyCounts && server.StateMachine.HasHistory;
        if (hasAlarms && Overflows(command.Request))
            return Refuse(command, server.Replica.Raft.Id);
        if (memoryCost == 0 || server.StateMachine.Alarms.Raised.Count > 0)
            return command;
        var room = memory.RoomBytes;
        if (room > 0)
            _smallest = default;
        if (memoryCost <= room)
            return memoryCost + memory.PendingBytes <= room ? command : null;
        var member = memory.Warn();
        if (hasAlarms)
            return Refuse(command, member);
        // No quota refuses a write that makes the store smaller.
        var mayExceedMemory = server.StateMachine.HasHistory && memory.MayTradeLongValue(command.Request);
        return mayExceedMemory ? RefusedInPlaceOf(command) : WithoutGrowth(command);
    }

    /// <summary>
    /// A command that every release refuses. It has the write's number, so a retry of an applied write still gets its
    /// result.
    /// </summary>
    private static KvCommand RefusedInPlaceOf(KvCommand write) =>
        write with { Request = KvRequest.GrantLease(TimeSpan.FromSeconds(1)), Limits = _noRoom };

    /// <summary>Lowers the quota to the store's size, so that only writes that do not enlarge it succeed.</summary>
    /// <remarks>
    /// The size includes the results that sessions remember. If the quota rose with them, new keys could take their
    /// place again and again.
    /// </remarks>
    private KvCommand WithoutGrowth(KvCommand command)
    {
        var term = server.Replica.Raft.Term;
        var quota = server.StateMachine.MemoryBytes;
        if (_smallest.Term == term)
            quota = Math.Min(quota, _smallest.Bytes);
        _smallest = (term, quota);
        if (command.Limits.MaxStoreBytes > 0)
            quota = Math.Min(quota, command.Limits.MaxStoreBytes);
        return command with { Limits = command.Limits with { MaxStoreBytes = Math.Max(1, quota) } };
    }

    /// <summary>Whether a request would exceed the quota, and no alarm says so yet.</summary>
    private bool Overflows(KvRequest request) =>
        server.Limits.MaxStoreBytes is > 0 and var quota && KvAlarms.CostOf(request) is > 0 and var cost
        && server.UsedBytes + cost > quota && server.StateMachine.Alarms.Raised.Count == 0;

    /// <summary>Returns what to propose for a write that overflows, so that the replicas refuse it.</summary>
    private KvCommand Refuse(KvCommand command, NodeId member)
    {
        if (!server.Gates.AllowEtcdRules)
            return RefusedInPlaceOf(command);
        Raise(member);
        return command;
    }

    private async void Raise(NodeId member)
    {
        if (_isRaising)
            return;
        _isRaising = true;
        await server.RaiseAsync(KvAlarmKind.NoSpace, member);
        _isRaising = false;
    }
}
