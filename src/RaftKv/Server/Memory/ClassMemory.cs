using Microsoft.Extensions.Logging;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Scheduling;

namespace RaftKv.Server;

/// <summary>
/// Tells the leader how far a class may grow, and the operator what limits it. Its own share does, and so does the rest
/// of the process: other classes, stores and the application's objects.
/// </summary>
/// <remarks>
/// When the rest has taken the memory, a class may keep its size and exceed it a little. So a class that keeps growing
/// is held back, and a steady one goes on. That size comes from the first survey that has seen all commands from before
/// the shortage. An earlier figure may be far too low, after a replay or a burst.
/// </remarks>
internal sealed partial class ClassMemory(
    IReplica replica, KvStateMachine machine, MemoryGuard memory, MemoryAccount account, VoterHeaps heaps,
    NodePlatform platform)
{
    private const int WarningPercent = 80;

    private const string Advice =
        "Shrink it, the other classes or the application's own objects, or give that process more memory";

    private readonly ILogger _log = platform.Logging.CreateLogger("RaftKv.Class");
    private Shortage? _shortage;

    /// <summary>The memory that is left. It is negative if the class has too much.</summary>
    public long FreeBytes => account.LimitBytes == 0 ? memory.FreeBytes : Math.Min(memory.FreeBytes, FreeInProcess());

    /// <summary>Why this leader rejects commands; <see langword="null"/> if it accepts them.</summary>
    public string? Fault => !Leads || FreeBytes > 0 ? null
        : memory.FreeBytes <= 0
            ? $"{State.Name} has filled the servers' memory, so only commands with [FreesMemory] are accepted. Call "
                + $"such a command, or give {memory.SmallestVoter.Member.Name} and the others more memory"
            : $"{State.Name} has grown while the heap of {_shortage!.Member.Name} is nearly full, so only commands "
                + $"with [FreesMemory] are accepted. {Advice}";

    /// <summary>The <see cref="Fault"/>, if its cause is a member's heap and not the class's share.</summary>
    public string? FaultOfHeap => memory.FreeBytes > 0 ? Fault : null;

    /// <summary>Says that the class is near the limit in force; <see langword="null"/> if it is not.</summary>
    public string? Warning => Leads && CrowdedMember is { } member ? WarningOfShortage(member) : WarningOfSize;

    /// <summary>The part of <see cref="Warning"/> that depends on the size of the class. Each member has one.</summary>
    public string? WarningOfSize
    {
        get
        {
            var share = (double)Size + memory.FreeBytes;
            var inProcess = LimitInBudget;
            var limit = Math.Min(share, inProcess);
            if (State.MemoryBytes < limit * WarningPercent / 100 || limit <= 0)
                return null;
            var whose = inProcess < share
                ? $"the other objects in the heap of {Raft.Id.Name} leave to it"
                : "the smallest member has for it";
            var relation = State.MemoryBytes > limit ? ", more than" : " of";
            return $"{State.Name} takes {State.MemoryBytes >> 20} MiB{relation} the {(long)limit >> 20} MiB that "
                + $"{whose}. When they are full, only commands with [FreesMemory] are accepted"
                + (State.Object.Size.LargestField is { } name ? $". Its largest part is the field {name}" : "");
        }
    }

    private Raft Raft => replica.Raft;

    private ClassState State => machine.State.Class;

    private long Size => machine.State.Memory.ClassBytes;

    /// <summary>Whether this server leads, and has applied the entries of earlier leaders.</summary>
    private bool Leads => Raft.Role == Role.Leader && Raft.Log.Contains(replica.Applied, Raft.Term);

    /// <summary>A voter whose heap has no room for the class to grow; <see langword="null"/> if all have.</summary>
    private NodeId? CrowdedMember =>
        account.LimitBytes == 0 ? null : heaps.FullVoter ?? (FreeInBudget > 0 ? heaps.OutgrownVoter : Raft.Id);

    /// <summary>Each class gets only a part of the rest, because the others grow until their next surveys.</summary>
    private long FreeInBudget => account.Budget is { } budget
        ? (account.Policy.SharedStateBytes(budget.ForeignBytes, budget.ClassBytes) - budget.BytesOf(MemoryUse.Keys))
            / budget.Nodes
        : account.Policy.StoreBytes;

    /// <summary>The size at which <see cref="FreeInBudget"/> ends, if nothing else in the process changes.</summary>
    private long LimitInBudget => account is { Budget: { } budget, LimitBytes: > 0 }
        ? Math.Min(
            account.Policy.StoreBytes - budget.BytesOf(MemoryUse.Keys) + Size, budget.CeilingOf(Size, isClass: true))
        : long.MaxValue;

    /// <summary>Adds the cause to a refusal. The replicas know only that the leader has found no space.</summary>
    public KvResult Explain(in KvResult result)
    {
        if (result.Refusal != KvRefusal.OutOfSpace || result.Refusal.IsForDisk)
            return result;
        var refusal = KvRefusal.OutOfSpace;
        if (Fault is { } fault)
        {
            var member = memory.FreeBytes <= 0 ? memory.SmallestVoter.Member : _shortage!.Member;
            refusal = refusal with { Resource = KvResource.Memory, Node = member.Value, Explanation = fault };
        }

        return result with { Refusal = refusal };
    }

    private long FreeInProcess()
    {
        var steadyBytes = account.Policy.SteadyBytes;
        if (!Leads || CrowdedMember is not { } member)
        {
            _shortage = null;
            return Math.Max(0, Math.Min(FreeInBudget, heaps.FreeBytes)) + steadyBytes;
        }

        if (_shortage?.Term != Raft.Term)
        {
            _shortage = new Shortage(Raft.Term, State.Object.CommandsRun);
            LogShortage(_log, WarningOfShortage(member));
        }

        _shortage.Member = member;
        if (State.Object.CommandsSurveyed >= _shortage.Commands)
            _shortage.Bytes ??= Size;
        var free = (_shortage.Bytes ?? Size) + steadyBytes - Size;
        if (free <= 0 && heaps.TryOutgrow())
            return FreeInProcess();
        // Refused commands make little garbage, so no collection would show that the application has freed memory.
        if (free <= 0 && account.Budget?.BytesOf(MemoryUse.Keys) < account.Policy.StoreBytes)
            platform.LiveHeapBytes?.Invoke(true);
        return free;
    }

    private string WarningOfShortage(NodeId member) =>
        $"the heap of {member.Name} is nearly full, so {State.Name} may keep its size, but grow by only 1 % of the "
        + $"heap. {Advice}";

    [LoggerMessage(LogLevel.Warning, "{Warning}", EventName = "ClassHeldBack")]
    private static partial void LogShortage(ILogger logger, string warning);

    /// <param name="Term">The term in which this leader has found the memory taken.</param>
    /// <param name="Commands">The commands that the class had run by then.</param>
    private sealed record Shortage(Term Term, long Commands)
    {
        public NodeId Member { get; set; }

        /// <summary>The size that the class may keep; <see langword="null"/> until a survey has measured it.</summary>
        public long? Bytes { get; set; }
    }
}
