using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Rpc;

namespace RaftKv.Server;

/// <summary>
/// Checks the identity of the server at a new member's address before the cluster adds it. With a wrong address, the
/// cluster would get a member that never responds.
/// </summary>
internal sealed class NewMemberCheck(KeptChannels channels, RpcIdentity self)
{
    /// <summary>The most checks at a time. Each opens a connection, so they could use up the file handles.</summary>
    public const int MostAtATime = 4;

    private int _running;

    /// <summary>Returns the status of this node's first group; <see langword="null"/> if that does not run.</summary>
    public Func<ServerStatus?> OwnStatus { get; init; } = static () => null;

    /// <summary>Checks the members that are added, one after the other.</summary>
    /// <param name="founding">The cluster's <see cref="Configuration.Founding"/>.</param>
    /// <param name="changes">The changes.</param>
    /// <param name="patience">How long to wait for each member.</param>
    /// <returns>Why a node cannot be added (yet); <see langword="null"/> if all can.</returns>
    public async Task<KvReply?> RunAsync(ulong founding, IEnumerable<MemberChange> changes, TimeSpan patience)
    {
        // The Clerk tries again until its timeout.
        if (_running >= MostAtATime)
            return new KvReply(KvStatus.Busy, $"the leader is checking the new members of {_running} other requests");
        ChannelTarget[] targets =
        [
            .. changes.Where(change => change.Kind == MemberChangeKind.AddLearner)
                .Select(change => new ChannelTarget(change.Address, change.Id, ChannelUse.NewMember)),
        ];
        CloseAbandoned(targets);
        KvReply? objection = null;
        _running++;
        try
        {
            foreach (var target in targets)
                objection ??= await AskAsync(self with { Founding = founding }, target, patience);
        }
        finally
        {
            _running--;
        }

        // A connection may take longer to open than one attempt, so it stays for the client's retry.
        if (objection is not { Status: KvStatus.Busy })
            channels.Close(target => targets.Contains(target));
        return objection;
    }

    /// <summary>Advises the operator when a new node does not answer. If TLS has failed, the node runs.</summary>
    public static string Advice(TlsFault fault) =>
        fault == TlsFault.None ? "start it with `serve --join`" : "correct its certificate, or its options for TLS";

    /// <summary>Closes all but the newest channels of other requests, whose clients may have given up.</summary>
    private void CloseAbandoned(ChannelTarget[] own)
    {
        var others = channels.Targets.Where(target => target.Use == ChannelUse.NewMember).Except(own);
        channels.Close(others.SkipLast(MostAtATime).ToList().Contains);
    }

    private async Task<KvReply?> AskAsync(RpcIdentity identity, ChannelTarget added, TimeSpan patience)
    {
        var result = await channels.CallAsync(
            added, identity, patience,
            channel => channel.CallAsync(new StatusRequest(), patience, CancellationToken.None));
        return result.Outcome switch
        {
            RpcOutcome.Replied => RefusalOfOtherKind(added, result.Reply?.Server),
            // A server without support for this request has still welcomed us.
            RpcOutcome.Rejected => null,
            RpcOutcome.Refused => new KvReply(
                KvStatus.Rejected, $"the server at {added.Address} refuses this cluster: {result.Reason}"),
            // The node may be starting. The Clerk retries until its timeout.
            _ => new KvReply(
                KvStatus.Busy,
                $"{added.Node.Name} does not answer at {added.Address} ({result.Reason}); {Advice(result.TlsFault)}"),
        };
    }

    private KvReply? RefusalOfOtherKind(ChannelTarget added, ServerStatus? status) =>
        (OwnStatus()?.Content, status?.Content) is ({ } own, { } other) && own != other
            ? new KvReply(KvStatus.Rejected, $"the server at {added.Address} runs {other}, and this cluster {own}")
            : null;
}
