using System.Numerics;
using RaftKv.Consensus;
using RaftKv.Etcd;
using RaftKv.KeyValue;
using RaftKv.Server;

namespace RaftKv.Sim.Cluster;

/// <summary>The waits of one server at one moment. They are read after every callback, so they are only bits.</summary>
internal struct OpenWaits
{
    private ulong _bits;

    public readonly bool IsEmpty => _bits == 0;

    /// <summary>Reads the waits of a server. This does no work that the server counts, so it changes no run.</summary>
    public static OpenWaits Of(Machine machine, KvServer server)
    {
        var waits = default(OpenWaits);
        waits.AddOfLog(server);
        waits.AddOfReads(server);
        waits.AddOfCallers(machine, server);
        waits.AddOfMaintenance(machine, server);
        return waits;
    }

    public readonly OpenWaits Except(OpenWaits other) => new() { _bits = _bits & ~other._bits };

    public readonly IEnumerable<WaitKind> Kinds()
    {
        for (var rest = _bits; rest != 0; rest &= rest - 1)
            yield return (WaitKind)BitOperations.TrailingZeroCount(rest);
    }

    /// <summary>Only seeds with tiny buffers can congest a connection, so the others skip the search.</summary>
    private static bool HasCongestedConnection(KvServer server) =>
        server.StateMachine.Sizes.UnsentReplyBytes < Sizes.Default.UnsentReplyBytes
        && server.Node.Rpc.Accepted.All.Any(static connection => connection is { IsBusy: true, IsCongested: true });

    private void AddOfLog(KvServer server)
    {
        var replica = server.Replica;
        var raft = replica.Raft;
        Add(WaitKind.LogFlush, raft.DurableIndex < raft.LastIndex);
        Add(WaitKind.Proposal, replica.Proposals.Count > 0);
        Add(WaitKind.PacedProposal, !replica.Pacing.Paced.IsEmpty);
        Add(WaitKind.QueuedWrite, server.Queue.Count > 0);
        Add(WaitKind.WriteView, server.StateMachine.Awaited.Count > 0);
        Add(WaitKind.Failover, replica.NextLeader.Count > 0);
        Add(WaitKind.Transfer, raft.Successor != NodeId.None);
        Add(WaitKind.Configuration, raft.ConfigurationIndex > raft.CommitIndex);
        Add(WaitKind.ApplyShare, !server.Turns.Applying.HasBudget && replica.Applied < raft.CommitIndex);
        Add(WaitKind.PartialCommand, ((IAppliesInSlices<KvResult>)server.StateMachine).IsApplying);
    }

    private void AddOfReads(KvServer server)
    {
        var turns = server.Turns;
        Add(WaitKind.ReadBarrier, server.Replica.WaitingReads > 0);
        Add(WaitKind.ReadShare, turns.Reads.Waiting > 0);
        Add(WaitKind.ReadPermit, server.Reads.WaitingForPermits > 0);
        Add(WaitKind.PausedRead, server.Reads.LongReads > 0);
        Add(WaitKind.LongReadShare, turns.LongReads.Waiting > 0);
        Add(WaitKind.PinnedHistory, server.StateMachine.State.Pins.Count > 0);
        Add(WaitKind.IdleWatch, server.Watches.Count > 0);
        Add(WaitKind.WatchShare, turns.Watches.Waiting > 0);
        Add(WaitKind.PartialRevision, server.StateMachine.PausedEventReaders.Count > 0);
    }

    private void AddOfCallers(Machine machine, KvServer server)
    {
        Add(WaitKind.CongestedConnection, HasCongestedConnection(server));
        if (machine.Services is EtcdServices etcd)
        {
            Add(WaitKind.ResponseQueue, etcd.Answers.Waiting.Count + etcd.Events.Waiting.Count > 0);
            Add(WaitKind.UntakenResponse, etcd.Answers.Holders.Any() || etcd.Events.Holders.Any());
            Add(WaitKind.PasswordHash, machine.IsHashing());
        }

        if (server.Class is { } hosted)
        {
            Add(WaitKind.ClassWorker, hosted.IsWorkerBusy);
            Add(WaitKind.ClassWaiter, hosted.Waiters.Count > 0);
        }
    }

    private void AddOfMaintenance(Machine machine, KvServer server)
    {
        var snapshots = server.Replica.Snapshots;
        Add(WaitKind.HistoryCleanup, server.StateMachine.History.CanDrop);
        Add(WaitKind.Eviction, machine.Node?.Options.KeyValue.ValueMemory is { NeedsEvictor: true });
        Add(WaitKind.DiskReclaim, server.Disk.IsRunning);
        Add(WaitKind.SnapshotSave, snapshots.IsSaving);
        Add(WaitKind.SnapshotSend, server.Replica.Raft.OldestSnapshotInTransfer is not null);
        Add(WaitKind.SnapshotReceive, server.Replica.SnapshotTransfers.QueuedBytes > 0);
        Add(WaitKind.SnapshotRestore, server.Replica.State.IsRestoring);
    }

    private void Add(WaitKind kind, bool isOpen)
    {
        if (isOpen)
            _bits |= 1UL << (int)kind;
    }
}
