using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Rpc;

namespace RaftKv.Client;

/// <summary>
/// Runs operations in one Raft group, so that a write is never applied twice. A Clerk has one for the store's group,
/// and one for each shard that it uses. Use it on the loop.
/// </summary>
internal sealed class GroupClient : IDisposable
{
    private static readonly RequestId _one = new(1);

    private readonly NodePlatform _platform;
    private readonly SessionKeeper _sessions;
    private readonly Action<KvCommand>? _sending;
    private readonly bool _isShared;
    private readonly CancellationTokenSource _closing = new();

    public GroupClient(NodePlatform platform, ClerkOptions options, Func<string, IKvChannel> open)
    {
        _platform = platform;
        _sending = options.Sending;
        _isShared = options.IsEtcdApi;
        Attempts = new RetryLoop(platform, options, open);
        _sessions = new SessionKeeper(platform, options, Attempts, _closing.Token);
    }

    /// <summary>Sends requests to the group's servers.</summary>
    public RetryLoop Attempts { get; }

    /// <summary>Canceled by <see cref="StopAsync"/>.</summary>
    public CancellationToken Closing => _closing.Token;

    /// <summary>Ends all operations, and closes the sessions.</summary>
    public Task StopAsync()
    {
        _closing.Cancel();
        return _sessions.ClosedAsync();
    }

    /// <summary>Closes the connections. The token stays usable: late callers must still learn of the end.</summary>
    public void Dispose() => Attempts.Dispose();

    /// <summary>Throws if the Clerk is being disposed.</summary>
    public void RequireOpen() => ObjectDisposedException.ThrowIf(_closing.IsCancellationRequested, typeof(Clerk));

    /// <summary>Runs an operation to its end.</summary>
    public async Task<Ending> RunAsync(ClerkOperation operation, CancellationToken callers)
    {
        using var either =
            callers.CanBeCanceled ? CancellationTokenSource.CreateLinkedTokenSource(callers, Closing) : null;
        var budget = Attempts.NewBudget(operation, either?.Token ?? Closing);
        try
        {
            return operation.Request.IsReadOnly
                ? await ReadAsync(operation, budget, callers)
                : await WriteAsync(operation, budget, callers);
        }
        catch (KvRejectedException sessionRejected)
        {
            return sessionRejected;
        }
    }

    private async Task<Ending> ReadAsync(ClerkOperation operation, OperationBudget budget, CancellationToken callers)
    {
        // A read through the log and a query need an id, so that the server recognizes a retry.
        var needsId = operation.Consistency == ReadConsistency.Log || operation.Kind == KvOperation.Query;
        var nonce = needsId ? _platform.Entropy.NextUInt64() : 0;
        var command = new KvCommand(operation.Request, new ClientId(nonce), _one, _one)
        {
            Consistency = operation.Consistency,
            Trace = operation.Trace,
        };
        var (reply, _) = await Attempts.SettleAsync(command, budget);
        return reply?.Status switch
        {
            KvStatus.Ok => reply.Result,
            null => ClerkFailures.GivenUp(operation.Request, budget, inDoubt: false, callers, Closing),
            _ => ClerkFailures.Rejected(operation.Request, reply.Result),
        };
    }

    private async Task<Ending> WriteAsync(ClerkOperation operation, OperationBudget budget, CancellationToken callers)
    {
        while (await _sessions.SessionAsync(budget) is { } session)
        {
            var command = session.Begin(operation.Request);
            if (operation.Trace is not null)
                command = command with { Trace = operation.Trace };
            _sending?.Invoke(command);
            var answered = false;
            try
            {
                var (reply, inDoubt) = await Attempts.SettleAsync(command, session, budget);
                answered = reply?.Status is KvStatus.Ok or KvStatus.Rejected;
                // All callers of a member share its session, so the results of others may have filled it. The refusal
                // is the one result of this number, and the next attempt acknowledges it.
                if (_isShared && reply?.Result.Refusal?.Reason == KvReason.SessionHoldsTooMuch)
                {
                    session.End(command, answered);
                    await budget.FailedAsync(pause: true);
                    continue;
                }

                switch (reply?.Status)
                {
                    case KvStatus.Ok:
                        return reply.Result;
                    case KvStatus.Rejected when inDoubt && reply.Result.Refusal?.Reason == KvReason.Sharded:
                        return ClerkFailures.OutcomeUnknown(operation.Request, "the store has shards now");
                    // The rejection did not go through the log, but another server may have logged an earlier attempt.
                    case KvStatus.Rejected when inDoubt && reply.Result.Revision == 0:
                        return ClerkFailures.OutcomeUnknown(operation.Request, reply.Detail);
                    case KvStatus.Rejected:
                        return ClerkFailures.Rejected(operation.Request, reply.Result);
                    case null:
                        return ClerkFailures.GivenUp(operation.Request, budget, inDoubt, callers, Closing);
                }

                // The session has expired, so this attempt was not applied. If no earlier attempt can have been
                // applied, retry in a new session.
                _sessions.Retire(session);
                if (inDoubt)
                    return ClerkFailures.OutcomeUnknown(operation.Request, reply.Detail);
                // In an overloaded cluster, new sessions expire before their first write. Retries without a pause
                // would keep it overloaded for ever.
                await budget.FailedAsync(pause: true);
            }
            finally
            {
                session.End(command, answered);
            }
        }

        return ClerkFailures.GivenUp(operation.Request, budget, inDoubt: false, callers, Closing);
    }
}
