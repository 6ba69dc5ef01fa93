using System.Globalization;
using Microsoft.Extensions.Logging;
using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>Tells the operator that a store fills its memory: early in the status, and in the log when full.</summary>
internal sealed partial class MemoryWarnings(MemoryGuard memory, TimeProvider time, ILogger log)
{
    /// <summary>The status warns from here on, which leaves an operator time before writes are refused.</summary>
    private const int WarningPercent = 80;

    private static readonly TimeSpan _logInterval = TimeSpan.FromMinutes(1);

    private long? _loggedAt;

    /// <summary>Adds a warning to a leader's status while the memory is nearly full.</summary>
    public ServerStatus AddTo(ServerStatus status)
    {
        if (status.Role != Role.Leader)
            return status;
        if (memory.Shard is { } shard)
            return AddTo(status, shard);
        var (member, bytes) = memory.SmallestVoter;
        var share = memory.ShareBytes;
        var usedPercent = bytes == 0 ? 0 : 100 * (share - memory.FreeBytes) / Math.Max(1, share);
        if (usedPercent < WarningPercent)
            return status;
        var warning = string.Create(
            CultureInfo.InvariantCulture,
            $"keys and short values fill {usedPercent} % of the {share >> 20} MiB that {member.Name} "
            + $"has for them; delete keys, or give that node more memory. A larger quota does not help");
        return status with { Warnings = [.. status.Warnings, warning], IsShortOfMemory = true };
    }

    /// <summary>Logs that the memory is full, unless there was a warning recently.</summary>
    public void WarnFull()
    {
        // The refusal of a shard names the node that is full.
        if (memory.Shard is null && TryBeginWarning())
            LogFull(log, memory.ShareBytes >> 20, memory.SmallestVoter.Member);
    }

    /// <summary>Logs that a full store has refused a write, unless there was a warning recently.</summary>
    public void WarnIfRefused(KvResult result)
    {
        if (result.Refusal is { Reason: KvReason.StoreFull or KvReason.NoSpace } refusal && TryBeginWarning())
            LogRefusal(log, refusal);
    }

    /// <summary>Each running node's own status warns of its quota. The shard adds which of them stops it.</summary>
    private ServerStatus AddTo(ServerStatus status, ShardAccount shard)
    {
        if (shard.DescribeFullest(cost: default, memory.HoldsTwoStates) is not { } node)
            return status;
        var isWorthWarning = node.MayRefuse || (node.IsLimitedByHeap && 100 * node.Fullness >= WarningPercent);
        return isWorthWarning ? status with { Warnings = [.. status.Warnings, node.Text] } : status;
    }

    private bool TryBeginWarning()
    {
        if (_loggedAt is { } last && time.GetElapsedTime(last) < _logInterval)
            return false;
        _loggedAt = time.GetTimestamp();
        return true;
    }

    [LoggerMessage(
        LogLevel.Warning,
        "keys, short values and the index of the history have filled the {Megabytes} MiB that {Member} has for them, "
        + "so the store refuses to grow. Delete keys and compact, or give that member more memory")]
    private static partial void LogFull(ILogger logger, long megabytes, NodeId member);

    [LoggerMessage(LogLevel.Warning, "writes are refused: {Refusal}")]
    private static partial void LogRefusal(ILogger logger, KvRefusal refusal);
}
