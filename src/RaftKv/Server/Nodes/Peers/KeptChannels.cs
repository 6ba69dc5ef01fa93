using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Rpc;

namespace RaftKv.Server;

/// <summary>
/// Owns the connections on which a running node asks other nodes, for all its groups. A channel outlives its call and
/// goes on connecting. So behind a slow name server, the first call times out, but a later one gets through.
/// </summary>
internal sealed class KeptChannels(NodePlatform platform, RpcOptions options) : IDisposable
{
    /// <summary>Callers have pauses of their own, and a call during the channel's pause fails at once.</summary>
    private static readonly TimeSpan _backoff = TimeSpan.FromMilliseconds(20);

    private readonly List<(ChannelTarget Target, RpcChannel Channel)> _kept = [];
    private bool _disposed;

    /// <summary>Where the channels lead, oldest first.</summary>
    public IEnumerable<ChannelTarget> Targets => _kept.Select(kept => kept.Target);

    /// <summary>Makes a call, which must be idempotent.</summary>
    /// <param name="target">Chooses the channel.</param>
    /// <param name="self">This node's identity on a new channel.</param>
    /// <param name="timeout">The timeout of the call. A new channel may take as long to open.</param>
    /// <param name="call">The call.</param>
    public async Task<RpcResult> CallAsync(
        ChannelTarget target, RpcIdentity self, TimeSpan timeout, Func<RpcChannel, Task<RpcResult>> call)
    {
        if (_disposed)
            return RpcResult.Failed(RpcOutcome.NotSent, "this node has stopped");
        var channel = ChannelTo(target, self, timeout);
        var wasOpen = channel.IsOpen;
        var result = await call(channel);
        if (!wasOpen || result.Outcome != RpcOutcome.ConnectionLost || _disposed)
            return result;

        // Only a call finds out that the other host has restarted since the last one.
        if (_kept.Remove((target, channel)))
            channel.Dispose();
        return await call(ChannelTo(target, self, timeout));
    }

    /// <summary>Closes the channels that are obsolete, unless a call still uses them.</summary>
    public void Close(Func<ChannelTarget, bool> isObsolete)
    {
        foreach (var obsolete in _kept.FindAll(kept => kept.Channel.Calls == 0 && isObsolete(kept.Target)))
        {
            _kept.Remove(obsolete);
            obsolete.Channel.Dispose();
        }
    }

    public void Dispose()
    {
        _disposed = true;
        var all = _kept.ToArray();
        _kept.Clear();
        foreach (var (_, channel) in all)
            channel.Dispose();
    }

    private RpcChannel ChannelTo(ChannelTarget target, RpcIdentity self, TimeSpan timeout)
    {
        if (_kept.Find(kept => kept.Target == target).Channel is { } known)
            return known;
        var settings = options.ForOneCall(timeout) with
        {
            MinBackoff = _backoff,
            MaxBackoff = _backoff,
            // A low limit is meant for this node's clients. The other node has its own.
            MaxRequestsInFlight = Math.Max(options.MaxRequestsInFlight, new RpcOptions().MaxRequestsInFlight),
        };
        var channel = new RpcChannel(platform, self, target.Address, target.Node, settings);
        _kept.Add((target, channel));
        return channel;
    }
}

/// <summary>Names one of the <see cref="KeptChannels"/>.</summary>
/// <param name="Address">The address to dial.</param>
/// <param name="Node">The node that must be there; none: any node of the cluster.</param>
/// <param name="Use">What the channel carries.</param>
internal readonly record struct ChannelTarget(string Address, NodeId Node, ChannelUse Use);

/// <summary>The kinds of calls that do not share a connection.</summary>
internal enum ChannelUse
{
    ShortRequests,

    /// <summary>Requests that would delay the short ones on a narrow link.</summary>
    LongRequests,

    /// <summary>The <see cref="NewMemberCheck"/>, which dials as a server and not as a client.</summary>
    NewMember,
}
