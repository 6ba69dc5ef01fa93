using RaftKv.KeyValue;
using RaftKv.Platform;

namespace RaftKv.Rpc;

/// <summary>
/// Gives calls to the node's own server what calls on a connection have: a timeout and a cancellation. Use it on the
/// loop only.
/// </summary>
internal sealed class LocalCalls : ICallOwner, IDisposable
{
    private readonly TimeProvider _time;
    private readonly Func<RequestState>? _progress;
    private readonly PendingCalls _calls;
    private readonly Dictionary<ulong, KvCommand> _commands = [];
    private ulong _last;

    /// <param name="platform">The loop and the clock.</param>
    /// <param name="progress">Says what the server would report on a connection.</param>
    public LocalCalls(NodePlatform platform, Func<RequestState>? progress = null)
    {
        _time = platform.Time;
        _progress = progress;
        _calls = new PendingCalls(platform, this);
    }

    /// <inheritdoc/>
    public long? AdvancedAt(ulong correlation, bool isOnlyServer) => _progress?.Invoke() switch
    {
        RequestState.Advancing => _time.GetTimestamp(),
        RequestState.Following when isOnlyServer => _time.GetTimestamp(),
        _ => null,
    };

    /// <inheritdoc/>
    public RpcResult Ending(ulong correlation, in CallRequest request, in RpcResult result)
    {
        if (_commands.Remove(correlation, out var command))
            command.IsAbandoned = result.Outcome != RpcOutcome.Replied;
        return result;
    }

    /// <summary>Waits for a reply, the cancellation or the timeout. A failure is a result, not an exception.</summary>
    public Task<RpcResult> WaitAsync(
        ValueTask<KvReply> reply, CallTimeout timeout, CancellationToken cancellationToken) =>
        WaitAsync(null, reply, timeout, cancellationToken);

    /// <summary>Waits like the other overload, and marks the command if the wait ends without a reply.</summary>
    public Task<RpcResult> WaitAsync(
        KvCommand? command, ValueTask<KvReply> reply, CallTimeout timeout, CancellationToken cancellationToken)
    {
        if (reply.IsCompletedSuccessfully)
            return Task.FromResult(RpcResult.Replied(reply.Result));
        var number = ++_last;
        if (command is not null)
            _commands.Add(number, command);
        var call = _calls.Add(number);
        _calls.Limit(number, timeout, cancellationToken);
        Complete(number, reply);
        return call;
    }

    /// <summary>Ends the calls without a reply as lost.</summary>
    public void Dispose()
    {
        _calls.CompleteAll(RpcResult.Failed(RpcOutcome.ConnectionLost, "the channel was closed"));
        _calls.Dispose();
    }

    // async void, so that an unexpected exception reaches the loop and is not lost in a task.
    private async void Complete(ulong number, ValueTask<KvReply> reply) =>
        _calls.Complete(number, RpcResult.Replied(await reply));
}
