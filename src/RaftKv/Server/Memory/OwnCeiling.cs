using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Scheduling;

namespace RaftKv.Server;

/// <summary>How much state fits beside this member's application, and whether it is left behind for that.</summary>
internal sealed class OwnCeiling(Raft raft, KvStateMachine machine, MemoryAccount account, bool hasShards)
{
    private readonly MemoryBudget? _budget = hasShards || account.LimitBytes == 0 ? null : account.Budget;

    /// <summary>Whether the state shares its heap with an application. Only then do the members report.</summary>
    public bool IsShared => _budget is not null;

    /// <summary>The memory of the leader's state, from its last notice until this replica has caught up.</summary>
    public long LeadersBytes { get; set; }

    public long StateBytes => machine.State.Memory.KeysBytes;

    /// <summary>The memory of the largest state that fits.</summary>
    public long Bytes => account.IsHeapFull ? 0 : _budget!.CeilingOf(StateBytes, account.HostsClass);

    public bool IsLeftBehind => LeadersBytes > 0 && raft.Role != Role.Leader && NeededBytes >= Bytes;

    /// <summary>Why this replica takes no commands; <see langword="null"/> if it takes them.</summary>
    public string? LackOfMemory => IsLeftBehind
        ? $"the heap of {raft.Id.Name} is nearly full, so it takes no commands until the state of "
            + $"{(NeededBytes >> 20) + 1} MiB fits. Shrink the application's own objects or the state, or give that "
            + "process more memory"
        : null;

    /// <summary>Its own state may exceed the ceiling a little. Otherwise it could never apply the deletions.</summary>
    private long NeededBytes => Math.Max(LeadersBytes, StateBytes - (account.Policy.SpareBytes / 2));

    /// <summary>Whether a ceiling leaves little memory for the state to grow.</summary>
    public bool IsNear(long? ceilingBytes) => StateBytes + account.Policy.SpareBytes > ceilingBytes;
}
