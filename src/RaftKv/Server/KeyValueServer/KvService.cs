using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>Serves a store at the node's port: decodes a request, checks the permissions, and answers.</summary>
internal sealed class KvService(
    RaftNodeOptions options, CallerCheck callers, NodeAccess clients, AuditLog audit, GroupId group, Raft raft,
    Referral referral, KvStateMachine machine, CommandRouter router, ReadGate reads, LiveSettings settings,
    OperationCounts operations) : IRpcService
{
    private readonly InternalKeyFilter _filter = new(machine);
    private readonly LargeReply _largeReply = new(reads, machine.Turns, options.Rpc.MaxBodyBytes);

    public void OnRequest(in Frame request, RpcReply reply)
    {
        var mostOperations = settings.Limits.MaxTransactionOperations;
        if (CommandCodec.Read(request.Body, mostOperations, out var command) is { } problem)
            // Every server would reject this command, so the client must not try the next one.
            reply.Send(new KvReply(problem.ToResult()));
        else if (reply.Login is not null)
            LogInAndAnswer(command!, request.Body.ToArray(), reply);
        else
            Answer(WithCaller(command!, request.Body, reply), reply);
    }

    // async void, so that an unexpected exception reaches the loop and is not lost in a task.
    private async void LogInAndAnswer(KvCommand command, byte[] body, RpcReply reply)
    {
        if (await callers.LogInAsync(group, reply, raft, referral) is not { } refusal)
        {
            Answer(WithCaller(command, body, reply), reply);
            return;
        }

        operations.Add(command.Operation, refusal);
        Audit(command.Request, refusal, reply);
        reply.Send(refusal);
        command.Trace?.Stop();
    }

    /// <summary>Adds the caller to a write, even while users are off, so that its session is safe later.</summary>
    private KvCommand WithCaller(KvCommand command, ReadOnlySpan<byte> body, RpcReply caller)
    {
        if (IsExempt(caller) || (command.Request.IsReadOnly && command.Consistency != ReadConsistency.Log))
            return command;
        var name = caller.ClientName;
        var mayReadAll = AccessOf(caller) is not { } access || access.PermitsAdministration(name) == true;
        var known = SessionCaller.Of(name, CommandCodec.RequestIn(body), mayReadAll);
        return command with { Parts = new CommandParts { Caller = known } };
    }

    // async void, so that an unexpected exception reaches the loop and is not lost in a task.
    private async void Answer(KvCommand command, RpcReply reply)
    {
        var request = command.Request;
        reply.IsRead = request.IsReadOnly;
        reply.Progress = router.Progress;
        // A write that may return values waits for its client first, because they take memory once it is applied.
        while (request.MayFind && reply.Congestion() is { } congestion)
            await congestion;
        var answer = RefusalOf(request, reply);
        var isDenied = answer?.Status == KvStatus.Rejected;
        if (answer is null)
        {
            var prepared = Prepare(command, reply);
            answer = await router.ExecuteAsync(prepared, reply);
            if (answer.Status == KvStatus.Ok && _filter.HidesMore(request, prepared.Request))
                answer = await router.ExecuteAsync(Prepare(command, reply), reply);
        }

        if (request is { Operation: KvOperation.ReadLeases, Lease: 0 } && answer.Result.Leases is { } leases)
            answer = await RefusalOfListAsync(leases, reply) ?? answer;
        if (answer.Status == KvStatus.Ok)
            answer = Disclose(request, answer, reply);
        operations.Add(command.Operation, answer);
        if (isDenied && options.Permissions is not null)
            audit.Add(reply.Client, NameOf(request), answer, isDenied);
        else
            Audit(request, answer, reply);
        if (_largeReply.IsNeededFor(answer.Result))
            await _largeReply.SendAsync(answer, reply);
        else
            reply.Send(answer);
        command.Trace?.SetTag("raftkv.status", $"{answer.Status}").Stop();
    }

    /// <summary>Names a request without its values or arguments.</summary>
    private static string NameOf(KvRequest request) =>
        request.Key.Length == 0 ? $"{request.Operation}" : $"{request.Operation} {request.Key.Quoted()}";

    /// <summary>Logs who reads or replaces the users here. The etcd API of a member logs its own callers.</summary>
    private void Audit(KvRequest request, KvReply answer, RpcReply caller)
    {
        if (caller is { IsToMember: true, IsToEtcdApi: true } || answer.Status == KvStatus.NotLeader
            || !InternalKeys.AreReachedBy(request))
            return;
        var isDenied = answer.Status == KvStatus.Rejected;
        var endsTokens = !isDenied && clients.Of(group)?.EndsTokens(request) == true;
        var call = endsTokens ? "Ending all tokens" : $"{request.Operation} of an internal key";
        audit.Add(caller.Client, call, answer, isDenied);
    }

    /// <summary>The rules for a caller; <see langword="null"/> if it may do everything.</summary>
    private IClientAccess? AccessOf(RpcReply caller) => IsExempt(caller) ? null : clients.Of(group);

    private bool IsExempt(RpcReply caller) => callers.IsExempt(group, caller);

    /// <summary>
    /// Whether a caller may use the limits of the etcd API. Without TLS and users, every client passes for a
    /// member, so a node without that API also asks how the caller has introduced itself.
    /// </summary>
    private bool MayBeEtcdApi(RpcReply caller) => IsExempt(caller) && (settings.HasEtcdApi || caller.IsToEtcdApi);

    /// <summary>Checks the permissions of a caller; <see langword="null"/> if it may make the request.</summary>
    private KvReply? RefusalOf(KvRequest request, RpcReply caller)
    {
        if (caller.RefusalOfName is { } stranger)
            return stranger;
        if ((request.IsOfEtcd || request.Operation == KvOperation.Alarm) && !MayBeEtcdApi(caller))
        {
            // A member that was just removed must send its clients to another one, and not fail their calls for good.
            var status = caller.IsToEtcdApi ? KvStatus.Busy : KvStatus.Rejected;
            return new KvReply(status, "only the etcd API of a member may send this request");
        }

        if (AccessOf(caller) is not { } access)
            return null;
        var isPermitted = access.Permits(caller.ClientName, request);
        var refusal = access.Refusal(isPermitted, caller.ClientName, administers: false);
        if (isPermitted == false && InternalKeys.AreReachedBy(request))
            return new KvReply(KvStatus.Rejected, $"{refusal!.Detail}: {InternalKeys.WhyDenied(request)}");
        return refusal;
    }

    /// <summary>Checks each lease of a list, a slice in each turn.</summary>
    private async ValueTask<KvReply?> RefusalOfListAsync(IReadOnlyList<KvLease> leases, RpcReply caller)
    {
        if (AccessOf(caller) is not { } access)
            return null;
        var share = machine.Turns.LongReads;
        foreach (var lease in leases)
        {
            if (!await reads.NextSliceAsync(share, caller) || caller.IsUnwanted)
                return new KvReply(KvStatus.Busy, "the server has stopped, or the client has disconnected");
            using var slice = share.BeginSlice();
            machine.Turns.Add(1);
            if (!access.MayList(caller.ClientName, lease.Id))
                return access.Refusal(isPermitted: false, caller.ClientName, administers: false);
        }

        return null;
    }

    /// <summary>Adapts a request to what its caller may see and change.</summary>
    private KvCommand Prepare(KvCommand command, RpcReply caller)
    {
        var request = _filter.Widen(command.Request);
        if (AccessOf(caller) is { } access && request.Leases.Any())
            request = access.Restrict(caller.ClientName, request);
        return ReferenceEquals(request, command.Request) ? command : command with { Request = request };
    }

    /// <summary>
    /// Decides what leaves the node at this port. Every result passes here, whether it is new, remembered by a session,
    /// or shared with an earlier attempt.
    /// </summary>
    private KvReply Disclose(KvRequest request, KvReply answer, RpcReply caller)
    {
        if (AccessOf(caller) is not null && (request.IsReadOnly || ResultScope.HasData(answer.Result)))
        {
            // While the request waited, its user may have lost a permission, or a lease may have got further keys. A
            // write is applied by now, so it must not count as rejected.
            if (RefusalOf(request, caller) is { } refusal)
                return request.IsReadOnly ? refusal : new KvReply(KvStatus.Unknown, refusal.Detail);
            if (!ResultScope.IsWithin(request, answer.Result))
                return new KvReply(KvStatus.Expired, "the result with this number belongs to another request");
        }

        return InternalKeyFilter.AppliesTo(request)
            ? answer with { Result = _filter.Filter(request, answer.Result) }
            : answer;
    }
}
