using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>Asks the other members of a group as a client does, on the node's <see cref="KeptChannels"/>.</summary>
/// <remarks>
/// No answer does not mean that a member is down: the connection may still be opening. A caller that must know asks
/// <see cref="IsUp"/>, and then asks the member again.
/// </remarks>
internal sealed class MemberChannels(
    GroupId group, IReadOnlyDictionary<GroupId, IReplica> groups, PeerLinks links, RaftNodeOptions options,
    Func<RpcIdentity> asClient) : IOtherMembers
{
    private const int LongRequestBytes = 4096;
    private const int ReportsPerTimeout = 4;

    /// <summary>For how many timeouts a long request may travel, as long as it makes progress.</summary>
    private const int TimeoutsOfLongRequest = 100;

    private KeptChannels Kept => links.Channels;

    /// <summary>Whether Raft's link to a member works. If not, a further connection need not try.</summary>
    public bool IsReachable(NodeId member) => links.WhyUnreachable(member) is null;

    /// <summary>Whether Raft hears a member. A follower hears only its leader.</summary>
    public bool IsUp(NodeId member)
    {
        if (groups.GetValueOrDefault(group) is not { IsStopped: false, Raft: var raft } || !IsReachable(member))
            return false;
        if (raft.Role != Role.Leader)
            return member == raft.Leader;
        var heardSince = raft.Now - raft.Options.ElectionTimeout.Ticks;
        return raft.Followers.Any(follower => follower.Id == member && follower.AnsweredAt > heardSince);
    }

    /// <inheritdoc/>
    public bool HasRefusedConnection(NodeId member, TimeSpan within) => links.HasRefusedConnection(member, within);

    /// <summary>Asks a member for its status.</summary>
    /// <returns><see langword="null"/> if the member does not answer in time.</returns>
    public Task<ServerStatus?> AskStatusAsync(Member member, TimeSpan timeout) =>
        AskStatusAsync(TargetOf(member), timeout);

    /// <inheritdoc/>
    public Task<ServerStatus?> AskStatusAsync(NodeId server, TimeSpan timeout) =>
        groups.TryGetValue(group, out var own) && links.AddressOf(server, own.Raft.Configuration) is { } address
            ? AskStatusAsync(address, timeout)
            : Task.FromResult<ServerStatus?>(null);

    /// <summary>Asks the member that has an address now, like the other overload.</summary>
    public Task<ServerStatus?> AskStatusAsync(string address, TimeSpan timeout) =>
        AskStatusAsync(new ChannelTarget(address, NodeId.None, ChannelUse.ShortRequests), timeout);

    /// <summary>Asks the leader to hand over to this member.</summary>
    public Task AskForLeadAsync(Member leader, TimeSpan timeout) => CallAsync(
        TargetOf(leader), timeout,
        channel => channel.CallAsync(group, new TransferRequest(options.Id), timeout, CancellationToken.None));

    /// <summary>Sends a member a command that changes nothing.</summary>
    /// <returns><see langword="null"/> if the member does not answer in time, or the call is canceled.</returns>
    public async Task<KvReply?> AskAsync(
        Member member, KvCommand command, TimeSpan timeout, CancellationToken cancellationToken = default)
    {
        var target = TargetOf(member);
        var limit = new CallTimeout(timeout);
        if (command.Value.Length >= LongRequestBytes)
        {
            target = target with { Use = ChannelUse.LongRequests };
            limit = limit with { Silence = timeout, Longest = timeout * TimeoutsOfLongRequest };
        }

        var result = await CallAsync(
            target, timeout, channel => channel.CallAsync(group, command, limit, cancellationToken));
        return result.Reply;
    }

    /// <summary>Sends a short request to a service of a member.</summary>
    /// <returns><see langword="null"/> if the member does not answer in time, or lacks the service.</returns>
    public async Task<ReadOnlyMemory<byte>?> AskAsync(
        Member member, ServiceId service, ReadOnlyMemory<byte> request, TimeSpan timeout)
    {
        var route = new Route(service, group);
        var target = new ChannelTarget(member.Address, NodeId.None, ChannelUse.ShortRequests);
        var result = await CallAsync(
            target, timeout, channel => channel.CallAsync(route, request, timeout, CancellationToken.None));
        return result.Outcome == RpcOutcome.Replied ? result.Body : (ReadOnlyMemory<byte>?)null;
    }

    /// <summary>Closes the channels that lead to no member of any of the node's groups.</summary>
    public void ForgetFormerMembers() => Kept.Close(target => target.Use != ChannelUse.NewMember && !IsMember(target));

    /// <summary>Closes the channels that no call uses now.</summary>
    public void CloseIdle() => Kept.Close(target => target.Use != ChannelUse.NewMember);

    private bool IsMember(ChannelTarget target) => groups.Values
        .SelectMany(replica => replica.Raft.Configuration.Members)
        .Select(TargetOf)
        .Any(member => member.Address == target.Address && (target.Node == NodeId.None || target.Node == member.Node));

    private ChannelTarget TargetOf(Member member) =>
        new(member.Address, options.NodeOf(member.Id), ChannelUse.ShortRequests);

    private async Task<ServerStatus?> AskStatusAsync(ChannelTarget target, TimeSpan timeout)
    {
        var result = await CallAsync(
            target, timeout, channel => channel.CallAsync(group, new StatusRequest(), timeout, CancellationToken.None));
        return result.Reply?.Server;
    }

    private Task<RpcResult> CallAsync(ChannelTarget target, TimeSpan timeout, Func<RpcChannel, Task<RpcResult>> call)
    {
        if (!Kept.Targets.Contains(target))
            ForgetFormerMembers();
        var self = asClient();
        if (target.Use == ChannelUse.LongRequests)
            self = self with { ProgressInterval = timeout / ReportsPerTimeout };
        return Kept.CallAsync(target, self, timeout, call);
    }
}
