using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Rpc;

namespace RaftKv.Client;

/// <summary>Sends a request to the servers of one group until one of them settles it. Use it on the loop.</summary>
internal sealed class RetryLoop : IDisposable
{
    private readonly NodePlatform _platform;
    private readonly ClerkOptions _options;
    private readonly KnownServers _servers;
    private readonly ChannelPool _channels;
    private readonly LeaderCache _leader;

    public RetryLoop(NodePlatform platform, ClerkOptions options, Func<string, IKvChannel> open)
    {
        (_platform, _options) = (platform, options);
        _servers = new KnownServers(options.Endpoints);
        _leader = new LeaderCache(_servers);
        _channels = new ChannelPool(_servers, _leader, open);
        Probe = new LeaderProbe(platform, options.AttemptTimeout, _servers, _channels, _leader);
    }

    /// <summary>Finds the successor of a leader that hangs.</summary>
    public LeaderProbe Probe { get; }

    /// <summary>The servers to try.</summary>
    public KnownServers Servers => _servers;

    /// <summary>How many requests were retried, at the same or another server.</summary>
    public long Retries { get; private set; }

    /// <summary>The channel to one server, for a request that no other server can answer.</summary>
    public IKvChannel ChannelTo(string address) => _channels.ToChosen(address);

    /// <summary>Lets the next request begin with the next server in turn.</summary>
    public void MoveOn() => _leader.MoveOn(_leader.Current, null);

    /// <summary>Begins the budget of a request that the Clerk makes for itself or for an administrator.</summary>
    public OperationBudget NewBudget(TimeSpan timeout, CancellationToken stop) =>
        new(_platform, _options, _servers, null, timeout, stop);

    /// <summary>Begins the budget of an operation.</summary>
    public OperationBudget NewBudget(ClerkOperation operation, CancellationToken stop)
    {
        // A server may keep a watch or a query waiting, which says nothing about the server.
        var wait = operation.Kind is KvOperation.Watch or KvOperation.Query
            ? Deadline.Bounded(operation.Request.Time)
            : TimeSpan.Zero;
        var timeout = operation.Timeout ?? _options.OperationTimeout;
        if (timeout != Timeout.InfiniteTimeSpan)
            timeout += wait;
        return new OperationBudget(_platform, _options, _servers, operation, timeout, stop) { Wait = wait };
    }

    /// <summary>Closes the connections.</summary>
    public void Dispose()
    {
        Probe.Dispose();
        _channels.Dispose();
    }

    public Task<(KvReply? Reply, bool InDoubt)> SettleAsync(
        KvCommand command, OperationBudget budget, Func<bool>? isNeeded = null) =>
        SettleAsync(
            command.Operation == KvOperation.Watch
                ? AttemptsOfWatch(command, budget)
                : (channel, timeout) => channel.CallAsync(WithWaitLeft(command, budget), timeout, budget.Stop),
            budget, isProbed: budget.Servers is null && budget.Wait == TimeSpan.Zero, isNeeded);

    /// <summary>Settles a write of a session.</summary>
    public Task<(KvReply? Reply, bool InDoubt)> SettleAsync(
        KvCommand write, ClerkSession session, OperationBudget budget) =>
        SettleAsync(
            (channel, timeout) => write.Request.Caller?.MayStill(write.Request) == false
                ? Task.FromResult(RpcResult.Replied(new KvReply(KvStatus.Rejected, "permission denied")))
                : channel.CallAsync(session.WithAcknowledgement(write), timeout, budget.Stop),
            budget,
            isProbed: budget.Servers is null);

    /// <summary>Tries one server after another until a response settles the request.</summary>
    /// <param name="attempt">Sends the request once, with a timeout.</param>
    /// <param name="budget">The budget of the operation.</param>
    /// <param name="isProbed">Whether the request is a command that the leader should answer at once.</param>
    /// <param name="isNeeded">Asked before each attempt. If it says no, the request ends without a response.</param>
    /// <returns>
    /// The response, with status Ok, Rejected or Expired; <see langword="null"/> if the budget is used up. InDoubt: an
    /// attempt without a response may have been applied, or may still be.
    /// </returns>
    public async Task<(KvReply? Reply, bool InDoubt)> SettleAsync(
        Func<IKvChannel, CallTimeout, Task<RpcResult>> attempt, OperationBudget budget, bool isProbed = false,
        Func<bool>? isNeeded = null)
    {
        var inDoubt = false;
        while (!budget.IsOver && isNeeded?.Invoke() != false)
        {
            var left = budget.TimeLeft;
            var leftIfAdvancing = _options.AdvancingTimeout - budget.Elapsed;
            var address = budget.Servers?.Current ?? _leader.Current;
            var channel = budget.Servers is null ? _channels.To(address) : _channels.ToChosen(address);
            // A server ends a long poll a little late. A watch that left before would lose that answer's revision.
            var toAnswer = budget.WaitLeft > TimeSpan.Zero ? _options.AttemptTimeout : AttemptTimeoutAt(channel);
            var patience = toAnswer + budget.WaitLeft;
            var timeout = left < patience ? left : patience;
            var call = attempt(channel, new CallTimeout(timeout)
            {
                Silence = _options.AttemptTimeout,
                Longest = left > leftIfAdvancing ? left : leftIfAdvancing,
                IsOnlyServer = budget.HasOneServer,
            });
            var waits = isProbed && !call.IsCompleted;
            if (waits)
                Probe.Begin();
            var result = await call;
            if (waits)
                Probe.End(isAnswered: result.Outcome == RpcOutcome.Replied);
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

            // The logs are too full for a refusal that holds for all attempts. Only this client knows the others.
            if (!inDoubt && result.Reply is { Status: KvStatus.Busy, Result.Refusal.IsForDisk: true } full)
                return (new KvReply(full.Result with { Status = KvStatus.Rejected }), false);

            inDoubt |= LeavesDoubt(result);
            budget.Problems.SomeWereSent |= result.Outcome != RpcOutcome.NotSent;
            _servers.Learn(result.Reply?.Members, hasLeader: result.Reply?.LeaderAddress is not null);
            var stays = status == KvStatus.Busy || result.KeepsServer;
            if (budget.Servers is { } servers && !stays)
                servers.MoveOn();
            else if (!stays && result.Outcome != RpcOutcome.Cancelled)
                _leader.MoveOn(address, result.Reply?.LeaderAddress);
            // If the leader's own address is out of reach, only a new connection through a load balancer gets there.
            var isWrongServer = status == KvStatus.NotLeader
                || (result.Outcome == RpcOutcome.TimedOut && timeout == patience && !stays);
            if (isWrongServer && _servers.MayBeBalanced(address))
                _channels.Retire(address, channel);
            // An attempt that was cut short by the end of the operation says nothing about the server.
            if (timeout == patience || budget.TimeLeft > TimeSpan.Zero || budget.Problems.IsEmpty)
                budget.Problems.Add(address, result);
            await budget.FailedAsync(pause: stays);
            if (!budget.IsOver)
                Retries++;
        }

        return (null, inDoubt);
    }

    /// <summary>
    /// A server that has not welcomed us yet may hang, so move on soon, while the connection continues to open. But
    /// wait for a server that is known to be far: if it is full, it closes the unused connection before we return.
    /// </summary>
    private TimeSpan AttemptTimeoutAt(IKvChannel channel)
    {
        var whole = _options.AttemptTimeout;
        if (channel.IsOpen)
            return whole;
        var toOpenAndAnswer = 2 * channel.TimeToOpen;
        return TimeSpan.FromTicks(Math.Clamp(toOpenAndAnswer.Ticks, (whole / 4).Ticks, whole.Ticks));
    }

    /// <summary>A server that refers a watch says up to which revision it has no changes. Retries skip those.</summary>
    private static Func<IKvChannel, CallTimeout, Task<RpcResult>> AttemptsOfWatch(
        KvCommand watch, OperationBudget budget) => async (channel, timeout) =>
    {
        var result = await channel.CallAsync(WithWaitLeft(watch, budget), timeout, budget.Stop);
        if (result.Reply is { Status: KvStatus.NotLeader, Result.Revision: > 0 and var quiet }
            && quiet >= watch.Request.Revision)
            watch = watch with { Request = watch.Request with { Revision = quiet + 1 } };
        return result;
    };

    /// <summary>A retry of a watch that waited for its whole time again would outlast the operation.</summary>
    private static KvCommand WithWaitLeft(KvCommand command, OperationBudget budget) => budget.Wait <= TimeSpan.Zero
        ? command
        : command with { Request = command.Request with { Time = budget.WaitLeft } };

    private static bool LeavesDoubt(in RpcResult result) => result.Outcome switch
    {
        RpcOutcome.Replied => result.Reply!.Status == KvStatus.Unknown,
        RpcOutcome.NotSent or RpcOutcome.Refused or RpcOutcome.Rejected => false,
        _ => true,
    };
}
