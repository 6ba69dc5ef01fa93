using RaftKv.Consensus;
using RaftKv.Server;
using RaftKv.Storage;

namespace RaftKv.Startup;

/// <summary>
/// Keeps a founder out of a cluster in which it has run with other data. <see cref="BlankMember"/> listens only for a
/// while, so it may found that cluster again, and get its former id. Use it on the node's loop only.
/// </summary>
/// <remarks>
/// <see cref="MemberPublisher"/> says that a founder has run only when its directory has entered the cluster. So a
/// cluster that knows it any earlier has known another directory, whose votes and entries are lost.
/// </remarks>
internal sealed class LateFounder(RaftNode node, IReplica replica, KvServerOptions options, MemberPlan plan)
{
    /// <summary>The servers that were asked, and whether the member may hear them.</summary>
    private readonly Dictionary<(NodeId Server, ulong Incarnation), bool> _mayHear = [];

    private Raft Raft => replica.Raft;

    private bool IsUndecided => !replica.IsStopped && node is { HasEnteredCluster: false, Incarnation: 0 };

    /// <summary>Whether a member has its vote from the founding, and is not known to have run.</summary>
    public static bool IsNewFounder(Member? member) =>
        member is { Role: MemberRole.Voter } && MemberProfile.Of(member) is { HasRun: false };

    /// <inheritdoc cref="NodeIncarnation.MayEnterLate"/>
    public bool MayHear(NodeId sender, string address, ulong incarnation)
    {
        if (!IsNewFounder(Raft.Configuration.Find(Raft.Id)))
            return true;
        if (_mayHear.TryAdd((sender, incarnation), false))
            replica.Background.Run(_ => AskAsync(sender, address, incarnation));
        return _mayHear[(sender, incarnation)];
    }

    private async Task AskAsync(NodeId sender, string address, ulong incarnation)
    {
        // The sender may have moved since the founding.
        string[] addresses = Raft.Configuration.Find(sender) is { } known && known.Address != address
            ? [address, known.Address]
            : [address];
        await using var calls = new MemberCalls(node.Platform, options);
        while (IsUndecided)
        {
            var answers = await calls.AskAsync(addresses, node.Founding, incarnation);
            // The sender may have lost its own directory since its message, and then knows nothing about that cluster.
            var status = answers.Select(answer => answer.Status)
                .FirstOrDefault(each => each?.Id == sender && each.Incarnation == incarnation);
            if (!IsUndecided)
                return;
            var hasRun = MemberProfile.Of(status?.Configuration.Find(Raft.Id)) is { HasRun: true };
            // Any other server may be the remains of a cluster that the operator has replaced on purpose.
            if (hasRun && status is { Role: Role.Leader })
                throw Refusal(address);
            if (!hasRun && status is { Configuration.Members.Count: > 0 })
            {
                _mayHear[(sender, incarnation)] = true;
                return;
            }

            await Task.Delay(Raft.Options.ElectionTimeout, node.Time);
        }
    }

    private MissingStorageException Refusal(string leader) => new(
        $"Member {plan.Profile.Name} has a new directory, and the cluster knows that it has run: its leader is at "
        + $"{leader}. Look for its data: is {plan.Advice.Directory} right, and the volume mounted? If the data "
        + $"is lost, the member must not vote again, so move the new directory away. {plan.Advice.Replace}");
}
