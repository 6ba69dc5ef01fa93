using System.Buffers.Binary;
using System.IO.Hashing;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Server;

namespace RaftKv.Etcd.Services;

/// <summary>The service <c>Maintenance</c>: status, comparison of members, change of leader.</summary>
internal sealed class MaintenanceService(
    Store store, ClusterService cluster, MemberRules rules, DiskReclaimer disk, MemberVersions versions)
{
    /// <summary>
    /// The version of etcd whose behaviour clients may expect. kubeadm 1.34 refuses older ones, and Kubernetes asks for
    /// the progress of watches only from 3.5.13 on.
    /// </summary>
    public const string Version = "3.5.24";

    /// <summary>Tools divide by the size, so an empty store counts as one page.</summary>
    private const int LeastSize = 4096;

    public IEnumerable<Method> Methods =>
    [
        Method.SelfChecking(
            "/etcdserverpb.Maintenance/Status", "maintenance/status", Protocol.StatusRequest.Parser,
            (_, call) => DescribeAsync(call)) with { ServesOnLearner = true, ServesAlone = true },
        Method.Unary("/etcdserverpb.Maintenance/HashKV", "maintenance/hashkv", HashKVRequest.Parser,
            Method.ForAdministrators, HashAsync),
        Method.Unary(
            "/etcdserverpb.Maintenance/Hash", "maintenance/hash", HashRequest.Parser, Method.ForAdministrators,
            async (_, call) =>
            {
                var hash = await HashAsync(new HashKVRequest(), call);
                return new HashResponse { Header = hash.Header, Hash = hash.Hash };
            }),
        new AlarmService(store).Method,
        Method.Unary(
            "/etcdserverpb.Maintenance/Defragment", "maintenance/defragment", DefragmentRequest.Parser,
            Method.ForAdministrators, DefragmentAsync),
        Method.Unary(
            "/etcdserverpb.Maintenance/MoveLeader", "maintenance/transfer-leadership", MoveLeaderRequest.Parser,
            Method.ForAdministrators, MoveLeaderAsync) with { Action = $"{new TransferRequest(NodeId.None)}" },
    ];

    /// <summary>Scripts compare etcd's empty responses with <c>{}</c>.</summary>
    private ResponseHeader? HeaderThatEtcdLacks() => store.Limits.HasEtcdFlags ? null : store.Header();

    private async ValueTask<StatusResponse> DescribeAsync(Call call)
    {
        rules.RequireLogin(call);
        await store.CatchUpAsync();
        var raft = store.Replica.Raft;
        var size = Math.Max(LeastSize, store.StateMachine.MemoryBytes + store.StateMachine.CompactableBytes);
        return new StatusResponse
        {
            // A member that is cut off cannot apply the last write that it has answered.
            Header = store.Header(Math.Max(store.Revision, store.Answered)),
            Version = Version,
            DbSize = size,
            DbSizeInUse = size,
            DbSizeQuota = store.Settings.Limits.MaxStoreBytes,
            Leader = store.Identity.Of(raft.Leader),
            RaftIndex = (ulong)raft.CommitIndex.Value,
            RaftTerm = (ulong)raft.Term.Value,
            RaftAppliedIndex = (ulong)store.Replica.Applied.Value,
            IsLearner = raft.Configuration.Find(raft.Id) is { Role: MemberRole.Learner },
            Errors =
            {
                raft.ReportsLeader ? Array.Empty<string>() : [EtcdException.NoLeader().Message],
                AlarmService.Describe(store.StateMachine),
            },
        };
    }

    private bool HasLeader => store.Replica.Raft.Leader != default;

    private async ValueTask<DefragmentResponse> DefragmentAsync(DefragmentRequest request, Call call)
    {
        // A compaction takes no revision, so only a barrier shows that a follower has applied it.
        if (HasLeader)
            await store.Reads.PassBarrierAsync(call.Cancellation);
        if (await disk.ForgetDeletedValuesAsync(call.Cancellation) && HasLeader)
            await ApplyAnotherEntryAsync(call.Cancellation);
        if (await disk.ReclaimAsync(call.Cancellation) is { } problem)
            throw EtcdException.Of(GrpcStatus.ResourceExhausted, $"no room to defragment: {problem}");
        return store.Replica.IsStopped
            ? throw EtcdException.Stopped()
            : new DefragmentResponse { Header = HeaderThatEtcdLacks() };
    }

    /// <summary>Makes a new snapshot possible: the last entry may have one already, which is never rewritten.</summary>
    private async Task ApplyAnotherEntryAsync(CancellationToken cancellationToken)
    {
        // A read of a lease goes through the log, and no alarm refuses it.
        await store.ExecuteAsync(KvRequest.ReadLeases(long.MaxValue), cancellationToken);
        await store.Reads.PassBarrierAsync(cancellationToken);
    }

    /// <summary>Hashes all keys at a revision, so that clients can compare the members.</summary>
    private async ValueTask<HashKVResponse> HashAsync(HashKVRequest request, Call call)
    {
        var hash = new XxHash3();
        using var reader = new RangeReader(store, call);
        var result = await reader.ExecuteAsync(KvRequest.Scan(new KvScan { Revision = Math.Max(request.Revision, 0) }));
        await foreach (var items in reader.ReadAsync(result.Page!))
        {
            // Once all members are upgraded, a change of the users drops their value at earlier revisions.
            foreach (var item in items.Where(item => !(item.Key.IsInternal && versions.AreRecorded)))
                Append(hash, item);
        }

        return new HashKVResponse
        {
            Header = store.Header(result.Revision),
            Hash = (uint)hash.GetCurrentHashAsUInt64(),
            // etcd says -1 until its first compaction.
            CompactRevision = store.StateMachine.OldestRevision is > 1 and var oldest ? oldest : -1,
            HashRevision = Math.Max(request.Revision > 0 ? request.Revision : result.Revision, 1),
        };
    }

    private static void Append(XxHash3 hash, in KvItem item)
    {
        Span<byte> numbers = stackalloc byte[6 * sizeof(long)];
        long[] values =
        [
            item.Key.Length, item.Value.Length, item.CreateRevision, item.ModRevision, item.Version, item.Lease,
        ];
        for (var i = 0; i < values.Length; i++)
            BinaryPrimitives.WriteInt64LittleEndian(numbers[(i * sizeof(long))..], values[i]);
        hash.Append(numbers);
        hash.Append(item.Key.Bytes.Span);
        hash.Append(item.Value.Span);
    }

    private async ValueTask<MoveLeaderResponse> MoveLeaderAsync(MoveLeaderRequest request, Call call)
    {
        rules.RequireLeader();
        var successor = NodeId.None;
        if (await store.AskAsync(TransferAsync(), call.Cancellation))
            return new MoveLeaderResponse { Header = HeaderThatEtcdLacks() };
        throw store.Replica.Raft.Configuration.IsVoter(successor)
            ? EtcdException.Of(GrpcStatus.Unknown, "request timed out, leader transfer took too long")
            : EtcdException.Of(GrpcStatus.FailedPrecondition, "bad leader transferee");

        async Task<bool> TransferAsync()
        {
            try
            {
                successor = cluster.Find(request.TargetID);
                call.Action = $"{new TransferRequest(successor)}";
                await store.Clerk.TransferLeadershipAsync(successor.Value, call.Cancellation);
                return true;
            }
            catch (Exception failure) when (failure is EtcdException or KvRejectedException)
            {
                return false;
            }
        }
    }
}
