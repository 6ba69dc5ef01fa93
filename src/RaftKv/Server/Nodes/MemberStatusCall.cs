using RaftKv.Consensus;
using RaftKv.Rpc;

namespace RaftKv.Server;

/// <summary>Asks other members of a group for their status, each time on a connection of its own.</summary>
internal sealed class MemberStatusCall(RaftNode node, GroupId group, TimeSpan timeout)
{
    /// <returns><see langword="null"/> if the member does not answer in time.</returns>
    public async Task<ServerStatus?> AskAsync(Member member)
    {
        var options = node.Options;
        using var channel = new RpcChannel(
            node.Platform, node.AsClient, member.Address, options.NodeOf(member.Id), options.Rpc.ForOneCall(timeout),
            group);
        var answer = await channel.CallAsync(new StatusRequest(), timeout, CancellationToken.None);
        return answer.Reply?.Server;
    }
}
