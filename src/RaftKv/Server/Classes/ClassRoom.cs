using Microsoft.Extensions.Logging;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Scheduling;

namespace RaftKv.Server;

/// <summary>
/// Tells the leader how far a class may grow. Its own share limits it, and so does the rest of the process: other
/// classes, stores and the application's objects.
/// </summary>
/// <remarks>
/// When the rest has taken the memory, a class may keep its size and exceed it a little. So a class that keeps growing
/// is held back, and a steady one goes on.
/// </remarks>
internal sealed partial class ClassRoom(
    Raft raft, KvStateMachine machine, MemoryGuard memory, MemoryAccount account, HeapMonitor heap,
    NodePlatform platform)
{
    private readonly ILogger _log = platform.Logging.CreateLogger("RaftKv.Class");

    // The size of the class when this leader has found the memory taken.
    private (Term Term, long Bytes)? _atShortage;
    private bool _isHeldBack;

    /// <summary>The memory that is left. It is negative if the class has too much.</summary>
    public long FreeBytes => account.LimitBytes == 0 ? memory.FreeBytes : Math.Min(memory.FreeBytes, FreeInProcess());

    /// <summary>Says that the class is held back; <see langword="null"/> if it is not.</summary>
    public string? Warning => _isHeldBack && raft.Role == Role.Leader
        ? $"{machine.State.Class.Name} has grown while a member's heap is nearly full, so only commands with "
            + "[FreesMemory] are accepted. Shrink it, the other classes or the application's own objects, or give the "
            + "process more memory"
        : null;

    private long FreeInProcess()
    {
        var size = machine.State.Memory.ClassBytes;
        var shared = FreeInBudget(size);
        if (shared > 0 && heap.FullVoterOf(raft) is null)
        {
            _atShortage = null;
            _isHeldBack = false;
            return shared + account.Policy.SteadyBytes;
        }

        if (_atShortage?.Term != raft.Term)
            _atShortage = (raft.Term, size);
        var free = _atShortage.GetValueOrDefault().Bytes + account.Policy.SteadyBytes - size;
        NoteHeldBack(free <= 0);
        return free;
    }

    /// <summary>Each class gets only a part of the rest, because the others grow until their next surveys.</summary>
    private long FreeInBudget(long size)
    {
        var policy = account.Policy;
        if (account.Budget is not { } budget)
            return policy.StoreBytes;
        var free = policy.SharedStateBytes(budget.ForeignBytes, size) - budget.BytesOf(MemoryUse.Keys);
        return free / budget.Nodes;
    }

    private void NoteHeldBack(bool isHeldBack)
    {
        var wasHeldBack = _isHeldBack;
        _isHeldBack = isHeldBack;
        if (!wasHeldBack && Warning is { } warning)
            LogHeldBack(_log, warning);
        // Refused commands make little garbage, so no collection would show that the application has freed memory.
        if (isHeldBack && account.Budget?.BytesOf(MemoryUse.Keys) < account.Policy.StoreBytes)
            platform.LiveHeapBytes?.Invoke(true);
    }

    [LoggerMessage(LogLevel.Warning, "{Warning}", EventName = "ClassHeldBack")]
    private static partial void LogHeldBack(ILogger logger, string warning);
}
