using System.Runtime.CompilerServices;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Wire;

namespace RaftKv.Client;

/// <summary>The requests of a Clerk that concern servers instead of keys. They need no session.</summary>
internal sealed class AdministrationCalls(ClerkOptions options, ClerkLoop loop, GroupClient store)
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
        });
        cancellationToken.ThrowIfCancellationRequested();
        return result switch
        {
            { Reply.Server: { } status } => status,
            { Outcome: RpcOutcome.Refused or RpcOutcome.Rejected } or { Reply: not null } =>
                throw new ClerkRefusedException(
                    result.Reason ?? result.Reply!.Detail ?? $"it answered {result.Reply.Status}"),
            _ => throw new ClerkUnavailableException(result.Reason!) { TlsFault = result.TlsFault },
        };
    }

    /// <summary>Reads the pieces of a snapshot from one server.</summary>
    public async IAsyncEnumerable<InstallSnapshot> ReadPiecesAsync(
        string server, bool isBackup, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        RequireEndpoint(server);
        var piece = await ReadPieceAsync(server, new SnapshotRequest(SnapshotId.None, 0), cancellationToken);
        var next = 0L;
        do
        {
            piece = await ReadPieceAsync(server, new(piece.Snapshot, next, isBackup), cancellationToken);
            if (piece.Data.IsEmpty || (piece.Offset != next && piece.Offset != 0))
                throw new ClerkUnavailableException($"{server} sent an unexpected piece: {piece}.");
            next = piece.Offset + piece.Data.Length;
            options.SnapshotProgress?.Invoke(next, piece.TotalBytes);
            yield return piece;
        }
        while (next < piece.TotalBytes);
    }

    public async ValueTask<ClusterMembers> AskMembersAsync(
        MembershipRequest request, CancellationToken cancellationToken)
    {
        var reply = await AdministerAsync(request, cancellationToken);
        return reply.Value is { } bytes && ConfigurationCodec.TryDecode(bytes.Span, out var configuration)
            ? new ClusterMembers(configuration, Leader(configuration, reply.LeaderAddress))
            : throw new ClerkUnavailableException("The server's list of members cannot be decoded.");
    }

    /// <summary>Sends a request to the leader, with retries.</summary>
    public Task<KvReply> AdministerAsync(AdministrationRequest request, CancellationToken callers) =>
        loop.RunAsync(async () =>
        {
            store.RequireOpen();
            using var either = CancellationTokenSource.CreateLinkedTokenSource(callers, store.Closing);
            var budget = store.Attempts.NewBudget(options.OperationTimeout, either.Token);
            var (reply, inDoubt) = await store.Attempts.SettleAsync(
                (channel, timeout) => channel.CallAsync(request, TimeoutOf(request, timeout, budget), budget.Stop),
                budget);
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

    /// <summary>
    /// An attempt on a new connection gets little time. That is too risky for a request that must not be repeated,
    /// because a time-out leaves its outcome unknown.
    /// </summary>
    private TimeSpan TimeoutOf(AdministrationRequest request, TimeSpan usual, OperationBudget budget)
    {
        if (request.IsRepeatable)
            return usual;
        var left = budget.TimeLeft;
        return left < options.AttemptTimeout ? left : options.AttemptTimeout;
    }

    private Task<InstallSnapshot> ReadPieceAsync(string server, SnapshotRequest request, CancellationToken callers) =>
        loop.RunAsync(async () =>
        {
            store.RequireOpen();
            using var either = CancellationTokenSource.CreateLinkedTokenSource(callers, store.Closing);
            var budget = NewBudget();
            while (!budget.IsOver)
            {
                var result = await store.Attempts.ChannelTo(server)
                    .CallAsync(request, options.AttemptTimeout, budget.Stop);
                switch (result)
                {
                    case { Reply: { Status: KvStatus.Ok, Value: { } bytes } }
                        when SnapshotPieceCodec.TryDecode(bytes.Span, out var piece):
                        return piece;
                    case { Reply.Status: KvStatus.Busy }:
                        // The server writes the snapshot to its disk. That may take minutes, but it answers.
                        budget = NewBudget();
                        await budget.FailedAsync(pause: true);
                        break;
                    case { Reply.Status: KvStatus.Rejected }:
                        throw ClerkFailures.Rejected(request, result.Reply.Result);
                    case { Outcome: RpcOutcome.Refused or RpcOutcome.Rejected }:
                        throw new ClerkRefusedException(result.Reason!);
                    default:
                        budget.Problems.Add(server, result);
                        await budget.FailedAsync(pause: true);
                        break;
                }
            }

            throw ClerkFailures.GivenUp(request, budget, inDoubt: false, callers, store.Closing);

            OperationBudget NewBudget() => store.Attempts.NewBudget(options.OperationTimeout, either.Token);
        });

    private void RequireEndpoint(string server)
    {
        if (!options.Endpoints.Contains(server))
            throw new ArgumentException($"{server} is not an endpoint of this Clerk.", nameof(server));
    }

    private static NodeId Leader(Configuration configuration, string? address) =>
        configuration.Members.FirstOrDefault(member => member.Address == address).Id;
}
