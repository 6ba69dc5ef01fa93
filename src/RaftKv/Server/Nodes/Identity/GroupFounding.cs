using Microsoft.Extensions.Logging;
using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Rpc;
using RaftKv.Storage;

namespace RaftKv.Server;

/// <summary>Guards the groups that a program starts with <see cref="FirstStart.Founds"/>.</summary>
internal sealed partial class GroupFounding(
    RaftNodeOptions options, NodePlatform platform, NodeIdentity identity, IEnumerable<IReplica> replicas)
{
    /// <summary>The warning for a program that founds at every start. <c>client status</c> looks for it.</summary>
    public const string RepeatedWarning =
        "the program passes FirstStart.Founds although this node has run before. If its directory is ever lost, it "
        + "will vote again, and acknowledged writes can be lost. Found the cluster once, with RaftNode.FoundAsync, and "
        + "pass FirstStart.Refused at every start";

    private readonly HashSet<NodeId> _acceptedFounders = [options.Id];
    private readonly HashSet<IReplica> _repeated = [];

    // Groups may start at the same time. Then the node has no fingerprint yet, and will get this one.
    private ulong _firstFounding;
    private bool _hasWarned;

    /// <summary>The <see cref="RepeatedWarning"/>, if it applies. A lone member has nobody to outvote.</summary>
    public string? Warning => _repeated.Any(HasPeers) ? RepeatedWarning : null;

    /// <summary>
    /// Refuses a new group that would split the cluster. A node takes the fingerprint of its first group, so a founder
    /// that this node does not know from another group would take another fingerprint.
    /// </summary>
    /// <exception cref="ArgumentException">Such a founder does not show this node's fingerprint.</exception>
    public async Task RequireOneClusterAsync(NodeStorage storage, GroupId group, ReplicaOptions replica)
    {
        var founders = replica.FirstStart.Configuration!;
        if (_firstFounding == 0)
            _firstFounding = founders.Founding;
        var own = identity.Required != 0 ? identity.Required : _firstFounding;
        var strangers = own == founders.Founding ? [] : await FindStrangersAsync(storage, founders);
        foreach (var stranger in strangers)
        {
            if (await AskFingerprintAsync(stranger.Address, replica.Raft.MemberCallTimeout) == own)
                continue;
            throw new ArgumentException(
                $"Founding {group} would split the cluster: {stranger.Id.Name} is in no other group of this node, and "
                + $"does not answer at {stranger.Address} as a node of this cluster. If it is one, start it first. "
                + $"Otherwise give the group's Configuration the argument `founding: {own}` on all its founders. In a "
                + "new cluster, give all groups the same founding, which may be any number but 0.");
        }

        _acceptedFounders.UnionWith(NodesOf(founders));
    }

    /// <summary>Notes that a group with data has started with <see cref="FirstStart.Founds"/>.</summary>
    public void NoteRepeated<TResult>(Replica<TResult> replica)
    {
        _repeated.Add(replica);
        replica.Ended += () => _repeated.Remove(replica);
        replica.Notices.Changed += WarnOnce;
        WarnOnce();

        void WarnOnce()
        {
            if (_hasWarned || !HasPeers(replica))
                return;
            _hasWarned = true;
            LogRepeated(platform.Logging.CreateLogger("RaftKv.Node"), RepeatedWarning);
        }
    }

    private static bool HasPeers(IReplica replica) => replica.Raft.Configuration.Members.Count > 1;

    [LoggerMessage(LogLevel.Warning, "{Warning}", EventName = "FoundsAgain")]
    private static partial void LogRepeated(ILogger logger, string warning);

    private IEnumerable<NodeId> NodesOf(Configuration group) => group.Members.Select(each => options.NodeOf(each.Id));

    private async Task<List<Member>> FindStrangersAsync(NodeStorage storage, Configuration founders)
    {
        var known = replicas.SelectMany(each => NodesOf(each.Raft.Configuration)).Concat(_acceptedFounders).ToHashSet();
        var strangers = founders.Members.Where(member => !known.Contains(options.NodeOf(member.Id))).ToList();
        foreach (var stopped in storage.Unopened.ToArray())
        {
            if (strangers.Count == 0 || !storage.HasEntries(stopped))
                continue;
            var nodes = NodesOf(await StoredMembers.PeekAsync(storage, stopped));
            strangers.RemoveAll(member => nodes.Contains(options.NodeOf(member.Id)));
        }

        return strangers;
    }

    /// <returns>0 if the node does not answer, or has no fingerprint.</returns>
    private async Task<ulong> AskFingerprintAsync(string address, TimeSpan timeout)
    {
        var trust = new EndpointTrust([address]);
        var client = new RpcIdentity(options.ClusterId, NodeId.None) { Trust = trust };
        using var channel = new RpcChannel(platform, client, address, NodeId.None, options.Rpc.ForOneCall(timeout));
        await channel.CallAsync(new StatusRequest(), timeout, CancellationToken.None);
        return trust.Trusted.Founding;
    }
}
