using Google.Protobuf;
using Microsoft.Extensions.Logging;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.Etcd.Services;
using RaftKv.Etcd.Users;
using RaftKv.KeyValue;
using RaftKv.Server;

namespace RaftKv.Etcd.Snapshots;

/// <summary>The call <c>Maintenance.Snapshot</c>: sends this member's store as a snapshot of etcd.</summary>
internal sealed partial class SnapshotService(Store store, ILogger log)
{
    /// <summary>A larger response would be a large object, which only a full garbage collection frees.</summary>
    private const int PagesPerResponse = 16;

    /// <summary>A client that reads nothing for so many time-outs loses its call, so the history can shrink.</summary>
    private const int TimeoutsOfSilence = 12;

    /// <summary>The longest key of bbolt.</summary>
    private const int LongestNameBytes = 32 * 1024;

    private const string AdviceForSlowClient = "save over a faster connection, or with 'raftkv snapshot save'";

    public Method Method => Method.Stream(
        "/etcdserverpb.Maintenance/Snapshot", "maintenance/snapshot", Protocol.SnapshotRequest.Parser, SendAsync) with
    {
        Action = "Reading a snapshot",
        ServesOnLearner = true,
    };

    private async Task SendAsync(Call call)
    {
        await call.ReadAsync(Protocol.SnapshotRequest.Parser);
        call.Cancellation.ThrowIfCancellationRequested();
        call.Access?.RequireRoot();
        // After a linearizable read, this member has all acknowledged writes. A member without a leader sends what it
        // has, as in etcd: that is how the data of a cluster without a majority is saved.
        var isCurrent = call.RequiresLeader || store.Replica.Raft.ExpectsLeader;
        if (isCurrent)
            await store.Reads.PassBarrierAsync(call.Cancellation);
        var (keys, users, stateEnds) = await store.ReadStateAsync(Open, call);
        using var scope = store.Gate.Open(call);
        // Clients retry after "leader changed".
        scope.OnStateEnd(() => call.Cancel(Failures.LeaderChanged()), stateEnds);
        using var export = new SnapshotExport(keys, users, store.Limits);
        // A member that lagged has caught up meanwhile, so the snapshot may be newer than the end of the permission.
        call.Access?.RequireRoot();
        Hold(export, call);
        var machine = store.StateMachine;
        scope.BeginBacklog();
        machine.Applied += LimitBacklog;
        try
        {
            await SendAsync(export, keys, call);
        }
        finally
        {
            machine.Applied -= LimitBacklog;
        }

        if (isCurrent)
            store.Node.NoteBackup();
        if (users.Users.Count(user => UserRows.LosesPassword(user.Password)) is > 0 and var count)
            LogLostPasswords(log, count);

        // The backlog also grows while the call waits for its client. Cancelling that wait would reset the stream,
        // and the client would not learn the reason.
        void LimitBacklog(Consensus.LogIndex index, KvCommand command, KvResult result)
        {
            if (scope.WhyTooSlow() is not { } problem)
                return;
            machine.Applied -= LimitBacklog;
            export.Abort(EtcdException.Of(GrpcStatus.ResourceExhausted, $"{problem}; {AdviceForSlowClient}"));
        }
    }

    /// <summary>Counts the export, the chunk that is being filled, and the one that is being sent.</summary>
    private void Hold(SnapshotExport export, Call call)
    {
        var chunkBytes = 2 * PagesPerResponse * store.Limits.SnapshotPageBytes;
        if (call.Hold(export.MemoryBytes + chunkBytes, isLong: true) is { } refusal)
            throw refusal;
    }

    private (KvRevisionReader Keys, UserStore Users, CancellationToken StateEnds) Open()
    {
        var machine = store.StateMachine;
        // The leader replaces an unreadable value within a second.
        var users = StoredUsers.Parse(machine.Read(UserRules.Key).GetValueOrDefault().Span)
            ?? throw Failures.TimedOut();
        var names = users.Users.Select(user => user.Name).Concat(users.Roles.Select(role => role.Name));
        return names.Any(name => System.Text.Encoding.UTF8.GetByteCount(name) > LongestNameBytes)
            ? throw EtcdException.Of(GrpcStatus.FailedPrecondition, "a user or a role has a name of more than 32 KiB")
            : (new KvRevisionReader(machine.State), users, machine.StateEnds);
    }

    private async Task SendAsync(SnapshotExport export, KvRevisionReader keys, Call call)
    {
        using var silence = store.Platform.Time.CreateTimer(
            _ => call.Cancel(Failures.TimedOut()), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        var (chunk, used, sent) = (new byte[PagesPerResponse * store.Limits.SnapshotPageBytes], 0, 0L);
        while (!export.IsComplete)
        {
            await store.ReadStateAsync(export.Step, call);
            if (sent == 0)
                Hold(export, call);
            while (export.Output.TryDequeue(out var pages))
            {
                for (int at = 0, bytes; at < pages.Length; at += bytes)
                {
                    bytes = Math.Min(pages.Length - at, chunk.Length - used);
                    pages.AsSpan(at, bytes).CopyTo(chunk.AsSpan(used));
                    if ((used += bytes) == chunk.Length || sent + used == export.DatabaseBytes)
                        await WriteAsync(chunk.AsMemory(0, used));
                }
            }
        }

        await WriteAsync(export.Hash);

        async Task WriteAsync(ReadOnlyMemory<byte> bytes)
        {
            if (call.IsEnding)
                throw call.Cancelled;
            (used, sent) = (0, sent + bytes.Length);
            silence.Change(store.Limits.RequestTimeout * TimeoutsOfSilence, Timeout.InfiniteTimeSpan);
            await call.WriteAsync(new SnapshotResponse
            {
                // Scripts know etcd's last response, with the hash, by its first field.
                Header = sent > export.DatabaseBytes && store.Limits.HasEtcdFlags ? null : store.Header(keys.Revision),
                RemainingBytes = (ulong)Math.Max(0, export.DatabaseBytes - sent),
                Blob = ByteString.CopyFrom(bytes.Span),
            });
            silence.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }
    }

    [LoggerMessage(
        LogLevel.Warning,
        "the etcd snapshot lacks the passwords of {Count} users, who have not logged in since the upgrade or whose "
        + "passwords have more than 72 bytes. 'raftkv snapshot verify' names them. Set their passwords again, or back "
        + "up with 'raftkv snapshot save'")]
    private static partial void LogLostPasswords(ILogger logger, int count);
}
