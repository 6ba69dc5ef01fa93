using System.Diagnostics;
using RaftKv.KeyValue;
using RaftKv.Rpc;

namespace RaftKv.Client;

// One operation: its attempts, its pauses and its result.
public sealed partial class Clerk
{
    private static readonly RequestId _one = new(1);

    /// <summary>How many requests this Clerk has retried, at the same or another server. For metrics.</summary>
    public long Retries { get; private set; }

    private async Task<KvResult> RunAsync(ClerkOperation operation, CancellationToken cancellationToken)
    {
        ObjectDisposedException.ThrowIf(_closing.IsCancellationRequested, this);
        _options.Observer?.Invoked(operation);
        Ending ending;
        try
        {
            ending = _shards is null ? await EndAsync(operation, cancellationToken) : default;
            if (_shards is not null || LearnShards(ending.Failure))
                ending = await EndInShardsAsync(_shards!, operation, cancellationToken);
        }
        catch (Exception unforeseen)
        {
            _options.Observer?.Unknown(operation, unforeseen.Message);
            throw;
        }

        operation.Trace?.SetStatus(
            ending.Failure is null ? ActivityStatusCode.Ok : ActivityStatusCode.Error, ending.Failure?.Message).Stop();
        switch (ending.Failure)
        {
            case null:
                _options.Observer?.Completed(operation, ending.Result);
                return ending.Result;
            case ClerkOutcomeUnknownException unknown:
                _options.Observer?.Unknown(operation, unknown.Message);
                throw unknown;
            case var failure:
                _options.Observer?.Failed(operation, failure.Message);
                throw failure;
        }
    }

    /// <summary>Runs an operation in this Clerk's group.</summary>
    private async Task<Ending> EndAsync(ClerkOperation operation, CancellationToken cancellationToken)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _closing.Token);
        // A server may keep a watch waiting, which says nothing about the server.
        var wait = operation.Kind == KvOperation.Watch ? operation.Request.Time : TimeSpan.Zero;
        var timeout = _options.OperationTimeout;
        var budget = new OperationBudget(
            _platform, _options, _servers, operation,
            timeout == Timeout.InfiniteTimeSpan ? timeout : timeout + wait, either.Token)
        {
            Wait = wait,
        };
        try
        {
            return operation.Request.IsReadOnly
                ? await ReadAsync(operation, budget, cancellationToken)
                : await WriteAsync(operation, budget, cancellationToken);
        }
        catch (KvRejectedException sessionRejected)
        {
            return sessionRejected;
        }
    }

    private async Task<Ending> ReadAsync(ClerkOperation operation, OperationBudget budget, CancellationToken callers)
    {
        // A read through the log needs an id, so that the leader recognizes a retry.
        var nonce = operation.Consistency == ReadConsistency.Log ? _platform.Entropy.NextUInt64() : 0;
        var command = new KvCommand(operation.Request, new ClientId(nonce), _one, _one)
        {
            Consistency = operation.Consistency,
            Trace = operation.Trace,
        };
        var (reply, _) = await SettleAsync(command, budget);
        return reply?.Status switch
        {
            KvStatus.Ok => reply.Result,
            null => GivenUp(operation.Request, budget, inDoubt: false, callers),
            _ => Rejected(operation.Request, reply.Result),
        };
    }

    private async Task<Ending> WriteAsync(ClerkOperation operation, OperationBudget budget, CancellationToken callers)
    {
        while (await SessionAsync(budget) is { } session)
        {
            var command = session.Begin(operation.Request);
            if (operation.Trace is not null)
                command = command with { Trace = operation.Trace };
            var answered = false;
            try
            {
                var (reply, inDoubt) = await SettleAsync(command, budget);
                answered = reply?.Status is KvStatus.Ok or KvStatus.Rejected;
                switch (reply?.Status)
                {
                    case KvStatus.Ok:
                        return reply.Result;
                    // The rejection did not go through the log, but another server may have logged an earlier attempt.
                    case KvStatus.Rejected when inDoubt && reply.Result.Revision == 0:
                        return OutcomeUnknown(operation.Request, reply.Detail);
                    case KvStatus.Rejected:
                        return Rejected(operation.Request, reply.Result);
                    case null:
                        return GivenUp(operation.Request, budget, inDoubt, callers);
                }

                // The session has expired, so this attempt was not applied. If no earlier attempt can have been
                // applied, retry in a new session.
                _sessions.Retire(session);
                if (inDoubt)
                    return OutcomeUnknown(operation.Request, reply.Detail);
                // In an overloaded cluster, new sessions expire before their first write. Retries without a pause
                // would keep it overloaded for ever.
                await budget.FailedAsync(pause: true);
            }
            finally
            {
                session.End(command, answered);
            }
        }

        return GivenUp(operation.Request, budget, inDoubt: false, callers);
    }

    private Task<(KvReply? Reply, bool InDoubt)> SettleAsync(KvCommand command, OperationBudget budget) =>
        SettleAsync((channel, timeout) => channel.CallAsync(command, timeout, budget.Stop), budget);

    /// <summary>Tries one server after another until a response settles the request.</summary>
    /// <returns>
    /// The response, with status Ok, Rejected or Expired; <see langword="null"/> if the budget is used up. InDoubt: an
    /// attempt without a response may have been applied, or may still be.
    /// </returns>
    private async Task<(KvReply? Reply, bool InDoubt)> SettleAsync(
        Func<IKvChannel, TimeSpan, Task<RpcResult>> attempt, OperationBudget budget)
    {
        var inDoubt = false;
        while (!budget.IsOver)
        {
            var left = budget.TimeLeft;
            var address = budget.Servers?.Current ?? _leader.Current;
            var channel = _channels.To(address);
            // A server that has not welcomed us yet may hang. Move on soon, while this connection continues to open.
            var patience = (channel.IsOpen ? _options.AttemptTimeout : _options.AttemptTimeout / 4) + budget.Wait;
            var timeout = left < patience ? left : patience;
            var result = await attempt(channel, timeout);
            if (result.Outcome == RpcOutcome.TooLarge)
                return (new KvReply(KvStatus.Rejected, result.Reason), inDoubt);
            var status = result.Reply?.Status;
            if (status == KvStatus.Expired)
            {
                budget.Problems.SomeWereSent = true;
                budget.Problems.Add(address, result);
            }

            if (status is KvStatus.Ok or KvStatus.Rejected or KvStatus.Expired)
                return (result.Reply, inDoubt);

            inDoubt |= LeavesDoubt(result);
            budget.Problems.SomeWereSent |= result.Outcome != RpcOutcome.NotSent;
            _servers.Learn(result.Reply?.Members, hasLeader: result.Reply?.LeaderAddress is not null);
            if (budget.Servers is { } servers && status != KvStatus.Busy)
                servers.MoveOn();
            else if (status != KvStatus.Busy && result.Outcome != RpcOutcome.Cancelled)
                _leader.MoveOn(address, result.Reply?.LeaderAddress);
            // An attempt that was cut short by the end of the operation says nothing about the server.
            if (timeout == patience || budget.TimeLeft > TimeSpan.Zero || budget.Problems.IsEmpty)
                budget.Problems.Add(address, result);
            await budget.FailedAsync(pause: status == KvStatus.Busy);
            if (!budget.IsOver)
                Retries++;
        }

        return (null, inDoubt);
    }

    private static bool LeavesDoubt(in RpcResult result) => result.Outcome switch
    {
        RpcOutcome.Replied => result.Reply!.Status == KvStatus.Unknown,
        RpcOutcome.NotSent or RpcOutcome.Refused or RpcOutcome.Rejected => false,
        _ => true,
    };

    /// <param name="asked">The request, for the message.</param>
    /// <param name="budget">The attempts so far.</param>
    /// <param name="inDoubt">Whether the request may have been applied.</param>
    /// <param name="callers">The caller's token.</param>
    private Exception GivenUp(object asked, OperationBudget budget, bool inDoubt, CancellationToken callers)
    {
        (Exception? cause, var why) = callers.IsCancellationRequested
            ? (new OperationCanceledException(callers), "the caller cancelled")
            : _closing.IsCancellationRequested
            ? (new ObjectDisposedException(nameof(Clerk)), "the Clerk was disposed")
            : ((Exception?)null, $"{budget.Problems}");
        if (inDoubt)
            return OutcomeUnknown(asked, why, cause);
        if (cause is not null)
            return cause;
        return budget.Problems switch
        {
            _ when budget.IsRefused => new ClerkRefusedException($"{asked} was refused by every server: {why}."),
            { SomeRefuse: true } => new ClerkUnavailableException(
                $"{asked} was refused by some servers, and the others gave no answer in time: {why}."),
            { SomeWereSent: false, IsEmpty: false } => new ClerkUnavailableException(
                $"{asked} could not be sent to any server: {why}."),
            _ => new ClerkUnavailableException($"{asked} was not answered in time: {why}."),
        };
    }

    private static KvRejectedException Rejected(object asked, in KvResult result) =>
        new($"{asked} was rejected: {result.Detail}.") { Refusal = result.Refusal, Found = result.Value };

    private static ClerkOutcomeUnknownException OutcomeUnknown(object asked, string? why, Exception? cause = null) =>
        new($"{asked} has an unknown outcome: {why}.", cause);

    /// <summary>A result or an exception. The exception is thrown in one place, at the end.</summary>
    private readonly record struct Ending(KvResult Result, Exception? Failure)
    {
        public static implicit operator Ending(in KvResult result) => new(result, null);

        public static implicit operator Ending(Exception failure) => new(default, failure);
    }
}
