using Microsoft.Extensions.Logging;
using RaftKv.Consensus;
using RaftKv.Maintenance;
using RaftKv.Server;

namespace RaftKv.Startup;

/// <summary>
/// Lets a running node without data enter only the cluster of the members that its options name. Another cluster may
/// have a member with the same id and address, as after a stray <c>member add</c>. Use it on the node's loop only.
/// </summary>
/// <remarks>The README of this folder has the rules as a table.</remarks>
internal sealed partial class JoiningNode
{
    private readonly RaftNode _node;
    private readonly ClusterIncarnation _life;
    private readonly IReplica _replica;
    private readonly KvServerOptions _options;
    private readonly ILogger _log;
    private readonly NamedMember[] _named;

    /// <summary>The callers of unknown clusters, in the order of their first calls.</summary>
    private readonly List<string> _strangers = [];
    private readonly HashSet<(string Caller, bool IsForeign)> _warnedOf = [];

    private JoiningNode(
        RaftNode node, IReplica replica, ClusterIncarnation life, StoreNodeOptions options, ILogger log)
    {
        _node = node;
        _life = life;
        _replica = replica;
        _options = options.Server;
        _log = log;
        // With etcd's flags, the stored cluster has given the member its id, so no other one can take its place.
        var isFinal = options.Plan is { IsOfClass: false } && !KnowsNoCluster;
        var others = options.Members.Select(member => member.Address).Except([_options.Address]);
        _named = isFinal ? [] : [.. others.Select(address => new NamedMember(address))];
    }

    private bool IsWaiting => _node.Identity.Required == 0 && _replica.Raft.IsBlank;

    private bool KnowsNoCluster => _life.Durable is { Founding: 0 };

    /// <summary>Begins to guard a node that has just started; <see langword="null"/> if it has data.</summary>
    public static JoiningNode? Start(RaftNode node, IReplica replica, StoreNodeOptions options, ILogger log)
    {
        if (node is not { Founding: 0, Incarnations.OfFirstGroup: { } life } || !replica.Raft.IsBlank)
            return null;
        var joining = new JoiningNode(node, replica, life, options, log);
        joining.AskNamedMembers();
        return joining;
    }

    /// <summary>A message that may not pass counts as lost. The leader repeats it with its next heartbeat.</summary>
    public bool MayJoin(string caller, ulong founding, ulong incarnation)
    {
        if (_life.Durable is not { } stored)
            return false;
        var kept = new ClusterLife(stored.Founding, stored.Incarnation);
        if (founding == 0 || (!KnowsNoCluster && kept.MayBe(founding, incarnation)))
            return true;
        // The named members may have been restored or recovered since they were first asked.
        if (_named.Any(each => each.Address == caller || each.Cluster?.Confirms(founding, incarnation) == true))
        {
            _life.Expect(founding, incarnation);
            return false;
        }

        // A node whose options name nobody has asked for no cluster in particular.
        if (KnowsNoCluster && _named.Length == 0)
            return true;
        WarnOf(caller);
        AskNamedMembers();
        return false;
    }

    /// <summary>Only an answer from after the caller's first call can tell another cluster from a restore.</summary>
    private void WarnOf(string caller)
    {
        if (_strangers.Count < Configuration.MaxMembers && !_strangers.Contains(caller))
            _strangers.Add(caller);
        var position = _strangers.IndexOf(caller);
        if (position < 0 || _named.Any(member => member.StrangersWhenAsked <= position))
            return;
        var isForeign = _named.Length == 0 || _named.Any(member => member.HasNamedCluster);
        if (!_warnedOf.Add((caller, isForeign)))
            return;
        if (isForeign)
            LogOtherCluster(_log, caller);
        else
            LogUnknownCluster(_log, caller);
    }

    /// <summary>Asks each member on its own, so that a silent one delays no other answer.</summary>
    private void AskNamedMembers()
    {
        foreach (var member in _named)
        {
            member.IsQuestionDue = true;
            if (member.IsBeingAsked)
                continue;
            member.IsBeingAsked = true;
            _replica.Background.Run(stopping => AskAsync(member, stopping), then: () => member.IsBeingAsked = false);
        }
    }

    private async Task AskAsync(NamedMember member, CancellationToken stopping)
    {
        await using var calls = new MemberCalls(_node.Platform, _options);
        do
        {
            member.IsQuestionDue = false;
            var strangers = _strangers.Count;
            var answer = await calls.AskOneAsync(member.Address, cancellationToken: stopping);
            member.StrangersWhenAsked = strangers;
            // A member without data names only its incarnation, and so does a node outside a controller of shards.
            var told = new ClusterLife(answer.Status?.Configuration.Founding ?? 0, answer.Status?.Incarnation ?? 0);
            member.HasNamedCluster = told is not (0, 0);
            if (member.HasNamedCluster)
                member.Cluster = told;
            if (told.Founding != 0 && IsWaiting && KnowsNoCluster)
                _life.Expect(told.Founding, told.Incarnation);

            await Task.Delay(_options.Replica.Raft.ElectionTimeout, _node.Time, stopping);
        }
        while (IsWaiting && (KnowsNoCluster || member.IsQuestionDue));
    }

    [LoggerMessage(
        16, LogLevel.Warning,
        "this node ignores {Caller}, which belongs to another cluster than the members that it has asked. Remove this "
        + "node from that cluster. To join it instead, name its members, and start with an empty directory",
        EventName = "CalledByOtherCluster")]
    private static partial void LogOtherCluster(ILogger logger, string caller);

    [LoggerMessage(
        LogLevel.Warning,
        "this node ignores {Caller} until a member in its options confirms that cluster. Check that they are running",
        EventName = "CalledByUnknownCluster")]
    private static partial void LogUnknownCluster(ILogger logger, string caller);

    private sealed class NamedMember(string address)
    {
        public string Address => address;

        /// <summary>The cluster in its last answer that had one.</summary>
        public ClusterLife? Cluster { get; set; }

        /// <summary>How many strangers had called before the last question that has ended.</summary>
        public int StrangersWhenAsked { get; set; }

        /// <summary>Whether the member has answered that question with a cluster.</summary>
        public bool HasNamedCluster { get; set; }

        public bool IsBeingAsked { get; set; }

        /// <summary>Whether an unknown cluster has called since the last question began.</summary>
        public bool IsQuestionDue { get; set; }
    }
}
