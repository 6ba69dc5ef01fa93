using System.Diagnostics.CodeAnalysis;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Scheduling;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>Answers the questions of the replica and its node for a store, each from the part that knows.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The replica sets the memory of its log to 0 when it stops.")]
internal sealed class StoreOwner(
    KvOptions options, KvStateMachine machine, MemoryAccount account, MemoryGuard memory, VoterHeaps heaps,
    OwnCeiling ceiling, MemoryWarnings warnings, LiveSettings settings, LeaderMaintenance maintenance,
    WaitingWatches watches, ClassServer? hosted) : IReplicaOwner
{
    private readonly MemoryHold _log = new(account, MemoryUse.Log);

    public TurnShare ApplyShare => machine.Turns.Applying;

    public bool IsWorkerBusy => hosted is { IsWorkerBusy: true };

    public string? LackOfMemory => ceiling.LackOfMemory;

    public bool WantsSnapshot => hosted is { WantsSnapshot: true };

    public bool IsMemoryShort => account.IsShort;

    public long? SnapshotBytes => machine.State.Class.IsUsed
        ? null
        : Math.Max(0, machine.StateBytes - ((long)machine.KeyCount * KvEntry.UnsavedBytes));

    public long CompactableBytes => machine.HistoryCounts ? 0 : machine.CompactableBytes;

    public bool HasKeys => !machine.State.Class.IsUsed;

    public bool IsScratchFull => options.ValueMemory is { IsOverflowing: true };

    public bool KeepsLog => hosted is { KeepsLog: true };

    public LogIndex LastObsolete => hosted?.LastObsolete ?? LogIndex.Zero;

    public bool HoldsOneState => options.HoldsOneState;

    public bool HasWaitingClients => watches.Count > 0 || hosted is { Waiters.Count: > 0 };

    public int RecordedProtocol => machine.State.Format.Protocol;

    public bool Differs => hosted?.Health.OwnDifference is { Length: > 0 };

    public string? Difference => hosted?.WhyNoBackup;

    /// <summary>A renewal changes no key, and reads of leases go through the log.</summary>
    public LogIndex LastVisible(LogIndex commit) => machine.Renewals.Last == commit ? machine.Renewals.After : commit;

    public bool IsShortOfMemory(NodeId member) => heaps.IsShort(member);

    public bool IsLeftBehind(NodeId member) => heaps.IsLeftBehind(member);

    public Task? BeginDiskWait(IEnumerable<ReadOnlyMemory<byte>> laterCommands) => machine.BeginDiskWait(laterCommands);

    public void RetryScratch() => options.ValueMemory?.Retry();

    public void DropState() => machine.Drop();

    public IOptionalCut CutOptional() => KvSnapshotCut.Optional(machine.State);

    public ValueTask<bool> WaitUntilWritableAsync(ISnapshotCut cut) => ((KvSnapshotCut)cut).WaitAsync();

    public void CountLogMemory(long bytes) => _log.Resize(bytes);

    public void RecordFormat() => maintenance.BeginHistory();

    public string? WhyTooSmall(Hello learner) => memory.WhyTooSmall(learner);

    public ServerStatus CompleteStatus(ServerStatus status) =>
        (hosted?.WithWarnings(status) ?? warnings.AddTo(status)) with
        {
            StoreBytes = machine.UsedBytes,
            // A controller stands for its node, whose shards share the quota.
            MaxStoreBytes = settings.IsController ? machine.QuotaBytes : settings.Limits.MaxStoreBytes,
            Sessions = machine.SessionCount,
            MaxSessions = settings.Limits.MaxSessions,
            ShardMemoryBytes = memory.ShardBytes,
            NodeMemoryBytes = settings.IsController ? account.LimitBytes : 0,
        };
}
