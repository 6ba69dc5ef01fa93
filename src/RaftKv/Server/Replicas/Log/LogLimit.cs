using System.Diagnostics.CodeAnalysis;
using RaftKv.Scheduling;

namespace RaftKv.Server;

/// <summary>
/// The default limits of one group's log in a user's process. A group may take the memory for logs that the others
/// leave, and always gets an equal part of it. So a busy group among idle ones needs few snapshots.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The replica sets the memory of its log to 0 when it stops.")]
internal sealed class LogLimit
{
    /// <summary>A shorter log would cost a snapshot for every few entries, and save next to nothing.</summary>
    private const long LeastLogBytes = 32 * 1024;

    /// <summary>The part of a log's memory that stays after a snapshot.</summary>
    private const int TrailingPart = 8;

    private readonly MemoryBudget _budget;
    private readonly MemoryPolicy _policy;
    private readonly MemoryHold? _hold;
    private readonly long _neededBytes;
    private long _ownBytes;

    /// <param name="account">The node's account. It has a budget.</param>
    /// <param name="neededBytes">The memory that the group's explicit options need.</param>
    /// <param name="hasOwner">Whether an <see cref="IReplicaOwner"/> enters the log in the account.</param>
    public LogLimit(MemoryAccount account, long neededBytes, bool hasOwner)
    {
        _budget = account.Budget!;
        _policy = account.Policy;
        _hold = hasOwner ? null : new MemoryHold(account, MemoryUse.Log);
        _neededBytes = Math.Max(neededBytes, LeastLogBytes);
        Count(0);
    }

    /// <summary>The default of <see cref="ReplicaOptions.MaxLogBytes"/>.</summary>
    public long LogBytes { get; private set; }

    /// <summary>The highest default of <see cref="ReplicaOptions.TrailingBytes"/>.</summary>
    public long TrailingBytes { get; private set; }

    /// <summary>Whether the log has more than its part, so that it must give way to others.</summary>
    public bool ExceedsPart => _ownBytes > Math.Max(AllBytes / _budget.Groups, _neededBytes);

    private long AllBytes => _policy.SharedLogBytes(_budget.ForeignBytes);

    /// <summary>Records the memory that the log takes now, and renews the limits.</summary>
    public void Count(long bytes)
    {
        var hasGrown = bytes > _ownBytes;
        _ownBytes = bytes;
        _hold?.Resize(bytes);

        var all = AllBytes;
        var part = all / _budget.Groups;
        var others = Math.Max(0, _budget.BytesOf(MemoryUse.Log) - bytes);
        LogBytes = Math.Max(Math.Max(all - others, part), _neededBytes);
        // No snapshot frees the trailing entries of an idle group, so together they get only half of the memory.
        TrailingBytes = Math.Max((all / 2) - others, part) / TrailingPart;
        if (hasGrown && bytes > part && others > all / 2)
            _budget.TrimLogs();
    }
}
