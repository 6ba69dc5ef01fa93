using RaftKv.KeyValue;
using RaftKv.Platform;

namespace RaftKv.Rpc;

/// <summary>
/// Gives calls to the node's own server what calls on a connection have: a time-out and a cancellation. Use it on the
/// loop only.
/// </summary>
internal sealed class LocalCalls(NodePlatform platform) : IDisposable
{
    private readonly PendingCalls _calls =
        new(platform, static () => RpcResult.Failed(RpcOutcome.TimedOut, "no response in time"));

    private ulong _last;

    /// <summary>Waits for a reply, the cancellation or the time-out. A failure is a result, not an exception.</summary>
    public Task<RpcResult> WaitAsync(ValueTask<KvReply> reply, TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (reply.IsCompletedSuccessfully)
            return Task.FromResult(RpcResult.Replied(reply.Result));
        var number = ++_last;
        var call = _calls.Add(number);
        _calls.Limit(number, timeout, extension: TimeSpan.Zero, cancellationToken);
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
