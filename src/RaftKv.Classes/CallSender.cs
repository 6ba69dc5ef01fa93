using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Server;

namespace RaftKv.Classes;

/// <summary>
/// Sends the calls of a client. During a rolling upgrade, the client may be newer than the version in force. If the
/// servers reject a call, it is sent again in the form of that version, unless that would lose a value.
/// </summary>
internal sealed class CallSender(
    ReplicatedClass replicated, Func<KvRequest, CancellationToken, ValueTask<KvResult>> execute)
{
    public async Task<KvResult> SendAsync(ClassMethod method, object?[] arguments, CancellationToken cancellationToken)
    {
        var request = method.Encode(arguments, replicated.CallerRules);
        try
        {
            return await execute(request, cancellationToken).OnLoopOrPool();
        }
        catch (KvRejectedException full) when (full.Refusal == KvRefusal.OutOfSpace && !full.Refusal.IsForDisk)
        {
            // A leader whose class has room again by now has only the words for a store.
            var cause = full.Refusal.Resource == KvResource.Memory
                ? $"{full.Refusal}"
                : "the state has filled the servers' memory. Call a command with [FreesMemory], or give the servers "
                    + "more memory";
            throw new KvRejectedException($"{method} is rejected: {cause}.") { Refusal = full.Refusal };
        }
        catch (KvRejectedException denial)
            when (denial.Message.StartsWith(ClassPermissions.Denied, StringComparison.Ordinal))
        {
            // The server may have refused the session, and so never have seen the method.
            throw new KvRejectedException($"{method}: {denial.Message}") { Refusal = denial.Refusal };
        }
        catch (KvRejectedException rejection) when (replicated.Schema is not null && rejection.Refusal is null)
        {
            // The client's own version may just have begun, so the same bytes get a second attempt, too.
            var version = await AskForVersionAsync(cancellationToken).OnLoopOrPool();
            if (version.Number > replicated.Newest.Number || TryConvert(method, request, version) is not { } older)
                throw;
            return await execute(older, cancellationToken).OnLoopOrPool();
        }
    }

    /// <summary>Starts from the bytes, because the caller may have changed its arguments meanwhile.</summary>
    private KvRequest? TryConvert(ClassMethod method, KvRequest request, HostedVersion version)
    {
        try
        {
            // The number of a new enum member may mean another member to the older code.
            var rules = replicated.RulesOf(version).WithoutNewNames;
            return method.Encode(method.ArgumentsOf(request, replicated.CallerRules), rules);
        }
        catch (Exception unfit) when (unfit is NotSupportedException or InvalidDataException)
        {
            return null;
        }
    }

    private async Task<HostedVersion> AskForVersionAsync(CancellationToken cancellationToken)
    {
        try
        {
            var answer = await execute(HostedVersion.Question, cancellationToken).OnLoopOrPool();
            return HostedVersion.Decode(answer.Value.GetValueOrDefault().Span);
        }
        catch (KvRejectedException)
        {
            return HostedVersion.None;
        }
    }
}
