using System.Runtime.CompilerServices;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rpc;

namespace RaftKv.Client;

/// <summary>The requests of a Clerk that concern servers instead of keys. They need no session.</summary>
internal sealed class AdministrationCalls(TimeProvider time, ClerkOptions options, ClerkLoop loop, GroupClient store)
{
    /// <inheritdoc cref="Clerk.GetStatusAsync"/>
    public async ValueTask<ServerStatus> GetStatusAsync(string server, CancellationToken cancellationToken)
    {
        RequireEndpoint(server);
        var result = await loop.RunAsync(async () =>
        {
            store.RequireOpen();
            return await store.Attempts.ChannelTo(server)
                .CallAsync(new StatusRequest(), options.AttemptTimeout, cancellationToken);
        }).OnLoopOrPool();
        cancellationToken.ThrowIfCancellationRequested();
        return result.Reply?.Server ?? throw FailureOf(result);
    }

    /// <summary>Explains why a question to one server has brought no answer.</summary>
    public static ClerkException FailureOf(RpcResult result) => result switch
    {
        { IsServerTooOld: true } => new ClerkRefusedException(result.Reason!) { IsServerTooOld = true },
        { Outcome: RpcOutcome.Refused or RpcOutcome.Rejected } or { Reply: not null } =>
            new ClerkRefusedException(result.Reason ?? result.Reply!.Detail ?? $"it answered {result.Reply.Status}"),
        _ => new ClerkUnavailableException(result.Reason!) { TlsFault = result.TlsFault },
    };

    /// <summary>Reads the pieces of a snapshot from one server.</summary>
    /// <param name="server">The server.</param>
    /// <param name="isBackup">Whether the server counts the snapshot as a backup.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <param name="hasSuccessor">See <see cref="SnapshotDownload.HasSuccessor"/>.</param>
    /// <param name="atLeast">See <see cref="SnapshotDownload.AtLeast"/>.</param>
    public async IAsyncEnumerable<InstallSnapshot> ReadPiecesAsync(
        string server, bool isBackup, [EnumeratorCancellation] CancellationToken cancellationToken,
        Func<Task<bool>>? hasSuccessor = null, SnapshotId atLeast = default)
    {
        RequireEndpoint(server);
        using var download = new SnapshotDownload(time, options, store, server, isBackup, cancellationToken)
        {
            HasSuccessor = hasSuccessor,
            AtLeast = atLeast,
        };
        while (!download.IsComplete)
        {
            var piece = await loop.RunAsync(download.NextAsync).OnLoopOrPool();
            options.SnapshotProgress?.Invoke(piece.Offset + piece.Data.Length, piece.TotalBytes);
            yield return piece;
        }
    }

    public async ValueTask<ClusterMembers> AskMembersAsync(
        MembershipRequest request, CancellationToken cancellationToken, Action<KvReply>? busy = null)
    {
        var reply = await AdministerAsync(request, cancellationToken, busy).OnLoopOrPool();
        return reply.Value is { } bytes && ConfigurationCodec.TryDecode(bytes.Span, out var configuration)
            ? new ClusterMembers(configuration, Leader(configuration, reply.LeaderAddress))
            : throw new ClerkUnavailableException("The server's list of members cannot be decoded.");
    }

    /// <summary>Sends a request to the leader, with retries.</summary>
    /// <param name="request">The request.</param>
    /// <param name="callers">Ends the call.</param>
    /// <param name="busy">Gets each answer that says to wait, on the loop.</param>
    public Task<KvReply> AdministerAsync(
        AdministrationRequest request, CancellationToken callers, Action<KvReply>? busy = null) =>
        loop.RunAsync(async () =>
        {
            store.RequireOpen();
            using var either = CancellationTokenSource.CreateLinkedTokenSource(callers, store.Closing);
            var budget = store.Attempts.NewBudget(options.OperationTimeout, either.Token);
            var (reply, inDoubt) = await store.Attempts.SettleAsync(
                (channel, timeout) => ReportBusyAsync(channel.CallAsync(request, timeout, budget.Stop), busy), budget);
            return reply?.Status switch
            {
                KvStatus.Ok => reply,
                null => throw ClerkFailures.GivenUp(
                    request, budget, inDoubt && !request.IsRepeatable, callers, store.Closing),
                // The rejection may be due to an earlier attempt that succeeded, so the outcome is unknown.
                _ when inDoubt && !request.IsRepeatable =>
                    throw ClerkFailures.OutcomeUnknown(request, reply.Detail),
                _ => throw ClerkFailures.Rejected(request, reply.Result),
            };
        });

    private static async Task<RpcResult> ReportBusyAsync(Task<RpcResult> attempt, Action<KvReply>? busy)
    {
        var result = await attempt;
        if (result.Reply is { Status: KvStatus.Busy } reply)
            busy?.Invoke(reply);
        return result;
    }

    private void RequireEndpoint(string server)
    {
        if (!options.Endpoints.Contains(server))
            throw new ArgumentException($"{server} is not an endpoint of this Clerk.", nameof(server));
    }

    private static NodeId Leader(Configuration configuration, string? address) =>
        configuration.Members.FirstOrDefault(member => member.Address == address).Id;
}
