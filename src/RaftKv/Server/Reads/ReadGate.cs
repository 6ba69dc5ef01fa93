using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Scheduling;

namespace RaftKv.Server;

/// <summary>
/// Admits the reads of one store: those of Clerks, of the etcd API and of a class. A read passes the barrier, and waits
/// here before each slice. If it holds anything from one turn to the next, it opens a <see cref="ReadScope"/>.
/// </summary>
/// <remarks>
/// The gate only decides when a read may run. <see cref="KvReader"/> runs the ranges, and <see cref="KvWatcher"/> the
/// watches of Clerks, which sleep in <see cref="WaitingWatches"/> until a command changes their keys. A reply with many
/// items is encoded in slices, too, by <see cref="LargeReply"/>.
/// </remarks>
internal sealed class ReadGate(
    Replica<KvResult> replica, KvStateMachine machine, MemoryAccount memory, RefusalCounts refusals, Referral referral,
    GroupId group, LoadQueue loads)
{
    // A paused read holds up to a page of memory, so only a few may exist. The others wait without their pages.
    private readonly LoopSemaphore _permits = new(machine.Sizes.PausedReads);

    // A transaction can pass over all keys many times, so transactions get only half of the permits.
    private readonly LoopSemaphore _transactionPermits = new((machine.Sizes.PausedReads + 1) / 2);

    /// <summary>Holds the reads that wait for the disk.</summary>
    public LoadQueue Loads => loads;

    /// <summary>The number of reads that have a permit for their later slices.</summary>
    public int LongReads => _permits.Taken;

    /// <summary>The number of reads that wait for such a permit.</summary>
    public int WaitingForPermits => _permits.Waiting + _transactionPermits.Waiting;

    /// <summary>Whether so many reads wait that further ones are refused.</summary>
    public bool IsOverloaded =>
        machine.Turns.Reads.Waiting + WaitingForPermits + loads.Count >= machine.Sizes.WaitingReplies;

    /// <summary>
    /// Whether a Clerk may wait here for changes. Another server may know more than one that does not advance or has
    /// no leader.
    /// </summary>
    public bool KeepsWaiters => replica.Raft.ExpectsChanges && replica.Condition.KeepsWatches;

    /// <summary>Opens the scope of one read.</summary>
    public ReadScope Open(IClientFlow? client) => new(this, machine, memory, refusals, client);

    /// <summary>Reserves memory for the request of a read that waits. Even a full node takes a few.</summary>
    /// <returns><see langword="null"/> if the node lacks that memory.</returns>
    public MemoryHold? TryReserve(long bytes)
    {
        var hold = new MemoryHold(memory, MemoryUse.Requests);
        if (memory.BytesOf(MemoryUse.Requests) < MemoryAccount.SmallBytes)
            hold.Resize(bytes);
        return hold.TryResize(bytes) ? hold : null;
    }

    /// <summary>Waits until the state is recent enough. Pass the outcome to <see cref="RefusalOf"/>.</summary>
    public Task<ReadOutcome> PassBarrierAsync(ReadConsistency consistency)
    {
        if (consistency != ReadConsistency.Stale)
            return replica.ReadAsync(byLease: consistency == ReadConsistency.Lease);
        // A cluster that began with a restore was never empty.
        return replica.Raft.IsBlank || replica.Raft.HasCommittedAlone
            ? Task.FromResult(new ReadOutcome(ReadStatus.NoLeader, replica.Raft.Leader))
            : replica.ReadStaleAsync();
    }

    /// <summary>Why this server cannot answer; <see langword="null"/> if the read has passed the barrier.</summary>
    public KvReply? RefusalOf(ReadOutcome barrier) => barrier.Status switch
    {
        ReadStatus.Ready => null,
        ReadStatus.Busy => RefuseOverload(),
        _ => referral.To(barrier.Leader),
    };

    /// <summary>Sends the client to another server, because this one has stopped, is behind or has no leader.</summary>
    public KvReply SendElsewhere() => replica is { IsStopped: false, Raft.ExpectsChanges: true }
        ? referral.To(replica.Raft.Leader)
        : referral.Elsewhere(group);

    /// <summary>Sends the client to any other server, because a read has waited for the disk in vain.</summary>
    public KvReply GiveUpOnDisk() => referral.Elsewhere(group);

    /// <summary>Refuses a read because the queues are full, and counts that.</summary>
    public KvReply RefuseOverload() =>
        refusals.Busy(RefusalCause.ReadQueue, "too many reads are waiting for this server");

    /// <summary>
    /// Waits until the state is consistent, the client has taken its earlier replies, and the share has budget left.
    /// Then read at once.
    /// </summary>
    /// <param name="share">The share of the turn that pays.</param>
    /// <param name="client">The client; <see langword="null"/> for the server's own work.</param>
    /// <param name="queue">The read's owner in the share's queue; <see langword="null"/>: its connection.</param>
    /// <param name="cancellationToken">Ends the wait without an exception. It must be cancelled on the loop.</param>
    /// <returns>False if the server has stopped, or if the caller has cancelled the wait.</returns>
    public async ValueTask<bool> NextSliceAsync(
        TurnShare share, IClientFlow? client = null, object? queue = null,
        CancellationToken cancellationToken = default)
    {
        while (!replica.IsStopped && !cancellationToken.IsCancellationRequested)
        {
            if (!replica.State.IsConsistent)
                await WaitForStateAsync(cancellationToken);
            else if (client?.Congestion() is { } congestion)
                await congestion;
            else if (share.HasBudget)
                return true;
            else if (cancellationToken.CanBeCanceled)
                await share.WaitUnlessCancelledAsync(queue ?? client?.Connection, cancellationToken);
            else
                await share.WaitAsync(queue ?? client?.Connection);
        }

        return false;
    }

    /// <summary>The semaphores that a paused request needs, in the order in which it acquires them.</summary>
    public LoopSemaphore[] PermitsFor(KvRequest request) =>
        request.Transaction is null ? [_permits] : [_transactionPermits, _permits];

    private async Task WaitForStateAsync(CancellationToken cancellationToken)
    {
        var ended = new TaskCompletionSource();
        using var onCancel = cancellationToken.Register(() => ended.TrySetResult());
        replica.Background.Run(_ => replica.ReadStaleAsync(), then: () => ended.TrySetResult());
        await ended.Task;
    }
}
