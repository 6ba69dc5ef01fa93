using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Wire;

namespace RaftKv.Rpc;

/// <summary>
/// A connection of an <see cref="RpcChannel"/>, and the calls that wait for their responses on it. Use it on the loop
/// only.
/// </summary>
internal sealed class ChannelConnection : IRpcDialerOwner, IDisposable
{
    private readonly TimeProvider _time;
    private readonly RpcOptions _options;
    private ulong _lastCorrelation;

    // When a call first timed out since anything has arrived; null if none has.
    private long? _overdueSince;

    public ChannelConnection(
        NodePlatform platform, RpcIdentity self, string address, NodeId expected, RpcOptions options)
    {
        _time = platform.Time;
        _options = options;
        Dialer = new RpcDialer(platform, self, address, expected, options, this);
        Calls = new PendingCalls(platform, OnTimeout);
        LongPolls = new LongPolls(platform.Time);
    }

    public RpcDialer Dialer { get; }

    public PendingCalls Calls { get; }

    public LongPolls LongPolls { get; }

    /// <summary>Whether the server has answered any call in time.</summary>
    public bool HasAnswered { get; private set; }

    /// <inheritdoc/>
    public int MaxBodyBytes => _options.MaxBodyBytes;

    /// <summary>
    /// Whether nothing has arrived for so long since a call timed out. While requests are still on their way, the link
    /// may only be slow, and TCP notices if it is dead.
    /// </summary>
    public bool IsSilentFor(TimeSpan time) =>
        _overdueSince is { } since && _time.GetElapsedTime(since) >= time && !Dialer.HasUnsentBytes;

    /// <summary>Adds a call. Do so before it can get a result.</summary>
    public Task<RpcResult> Add(ulong correlation, bool expectsBytes, GroupId? commandOf)
    {
        _lastCorrelation = correlation;
        return Calls.Add(correlation, expectsBytes, commandOf);
    }

    /// <inheritdoc/>
    public void Received(in Frame frame)
    {
        string? error = null;
        _overdueSince = null;
        HasAnswered |= Calls.Contains(frame.Correlation);
        LongPolls.Remove(frame.Correlation);
        switch (frame.Kind)
        {
            // Only its call knew the format of a late response.
            case FrameKind.Response when HasEnded(frame.Correlation):
                break;
            case FrameKind.Response when Calls.ExpectsBytes(frame.Correlation):
                Calls.Complete(
                    frame.Correlation, new RpcResult(RpcOutcome.Replied, null, null) { Body = frame.Body.ToArray() });
                break;
            case FrameKind.Response:
                if (ReplyCodec.TryRead(frame.Body, out var reply, out error))
                    Calls.Complete(frame.Correlation, RpcResult.Replied(reply));
                break;
            case FrameKind.Rejection:
                if (ReplyCodec.TryReadRejection(frame.Body, out var reason, out error))
                    Calls.Complete(frame.Correlation, RpcResult.Failed(RpcOutcome.Rejected, reason));
                break;
            case FrameKind.HelloReply:
                break;
            default:
                error = $"the server sent an unexpected {frame.Kind}";
                break;
        }
        if (error is not null)
            Dialer.Abandon(error);
    }

    /// <inheritdoc/>
    public void ReceivedPartOfLargeFrame()
    {
        _overdueSince = null;
        Calls.NoteProgress();
    }

    /// <inheritdoc/>
    public bool Wants(ulong correlation) => Calls.Contains(correlation);

    /// <inheritdoc/>
    public void Lost(in RpcResult failure)
    {
        _overdueSince = null;
        LongPolls.Clear();
        Calls.CompleteAll(failure);
    }

    /// <summary>Closes the connection. Calls without a response end as lost.</summary>
    public void Dispose()
    {
        Dialer.Dispose();
        Calls.Dispose();
        Lost(RpcResult.Failed(RpcOutcome.ConnectionLost, "the channel was closed"));
    }

    private RpcResult OnTimeout()
    {
        // Before the welcome, the request was not sent and never will be: see Wants.
        if (!Dialer.IsReady)
            return RpcResult.Failed(RpcOutcome.NotSent, "no handshake in time");
        _overdueSince ??= _time.GetTimestamp();
        return RpcResult.Failed(RpcOutcome.TimedOut, "no response in time");
    }

    private bool HasEnded(ulong correlation) =>
        correlation > 0 && correlation <= _lastCorrelation && !Calls.Contains(correlation);
}
