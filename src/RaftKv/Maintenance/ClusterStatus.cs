using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Platform;

namespace RaftKv.Maintenance;

/// <summary>Decides from the answers of its servers whether one Raft group works.</summary>
/// <param name="shard">The shard; 0 for another group.</param>
internal sealed class ClusterStatus(int shard = 0)
{
    /// <summary>The advice for a cluster without a majority.</summary>
    public const string WithoutMajority =
        "Check the addresses, and start the nodes that are down: that loses nothing. Large shards take minutes to "
        + "load after a start. If a majority is lost for good, `raftkv recover` makes a new cluster from the data of a "
        + "node that has survived.";

    /// <summary>The same for a user's own state machine, whose commands <c>raftkv recover</c> cannot apply.</summary>
    public const string OwnMachineWithoutMajority =
        "Check the addresses, and start the nodes that are down: that loses nothing. If a majority is lost for good, "
        + "your program can make a new cluster from the data of a node that has survived, with "
        + "Start=RecoverWithDataLoss or ClusterRecovery.";

    private static readonly TimeSpan _stuck = TimeSpan.FromSeconds(1);

    private readonly List<ServerAnswer> _answers = [];

    public int Shard => shard;

    /// <summary>Whether every server refused the client.</summary>
    public bool AllRefuse => _answers.TrueForAll(answer => answer.Failure is ClerkRefusedException);

    /// <summary>Whether a majority of the voters has answered, and has read its data.</summary>
    public bool HasMajority =>
        Members.Reached(voter => Known.Any(server => server.Id == voter && !server.IsStarting) ? 1 : 0) >= 1;

    /// <summary>The voters that work, and without any one of which the others would be no majority.</summary>
    public IEnumerable<NodeId> IndispensableVoters => HasMajorityWithout(NodeId.None)
        ? Members.Members.Select(member => member.Id).Where(member => !HasMajorityWithout(member))
        : [];

    public IReadOnlyList<ServerAnswer> Answers => _answers;

    public IEnumerable<ServerStatus> Known => _answers.Select(answer => answer.Status).OfType<ServerStatus>();

    /// <summary>Each server once, by id. A former leader may not know its successor, so it has no followers.</summary>
    public IEnumerable<ServerStatus> Servers => Known.DistinctBy(server => server.Id).OrderBy(server => server.Id)
        .Select(server => server.Id == Leader?.Id ? server : server with { Followers = [] });

    /// <summary>The servers that have answered, have their data, and are not stuck.</summary>
    public IEnumerable<NodeId> Working => Known.Where(CanVote).Select(server => server.Id).Except(Stuck);

    /// <summary>
    /// The members that are stuck, by their own word or by their leader's. Without a leader, all would say so.
    /// </summary>
    public IEnumerable<NodeId> Stuck =>
        from follower in Leader?.Followers ?? []
        where follower.Condition == MemberCondition.Stuck
            || Known.Any(server => server.Id == follower.Id && server.Condition == MemberCondition.Stuck)
        select follower.Id;

    /// <summary>
    /// The members according to the server with the newest configuration; empty if no server has told.
    /// </summary>
    public Configuration Members =>
        Known.MaxBy(server => (server.ConfigurationIndex, server.Term))?.Configuration ?? Configuration.Empty;

    /// <summary>
    /// The leader of the newest term. A leader of an older term does not know yet that it was replaced.
    /// </summary>
    public ServerStatus? Leader => Known.Where(server => server.Role == Role.Leader).MaxBy(server => server.Term);

    /// <summary>Whether a write to the server's log has been waiting for the disk for long.</summary>
    public static bool HasStuckDisk(ServerStatus server) => server.DiskDelay >= _stuck;

    /// <summary>The node of a member.</summary>
    public NodeId NodeOf(NodeId member) => shard > 0 ? ReplicaId.NodeOf(member) : member;

    /// <summary>How many entries a server is behind; <see langword="null"/> without a leader.</summary>
    public long? LagOf(ServerStatus server) =>
        Leader is { } leader ? Math.Max(0, leader.Commit.Value - server.Applied.Value) : null;

    public void Add(IEnumerable<ServerAnswer> answers) => _answers.AddRange(answers);

    /// <summary>The addresses of members that have neither been asked nor answered at another address.</summary>
    public IReadOnlyList<string> NotAsked() =>
    [
        .. Members.Members.Where(member => !Known.Any(server => server.Id == member.Id))
            .Select(member => member.Address).Except(_answers.Select(answer => answer.Address)),
    ];

    /// <summary>Why the group does not work; <see langword="null"/> if it works.</summary>
    /// <remarks>The first group reports the faults of nodes, so a shard begins with what they mean for it.</remarks>
    public string? Problem() => shard > 0 ? ProblemOfGroup() ?? ProblemOfNodes() : ProblemOfNodes() ?? ProblemOfGroup();

    /// <summary>Finds nodes that need an operator, even if the others work.</summary>
    public string? ProblemOfNodes()
    {
        if (EndpointCluster.Conflict(_answers) is { } clusters)
            return $"These nodes belong to different clusters of the same name: {clusters}. "
                + EndpointCluster.Remedy(_answers);
        return Unhealthy() is [_, ..] unhealthy
            ? $"The health check fails for {string.Join(" and ", unhealthy)}; the reasons are above."
            : null;
    }

    /// <summary>Finds a lack of a majority, of equal data or of a leader.</summary>
    public string? ProblemOfGroup()
    {
        var leaders = Known.Where(server => server.Role == Role.Leader).Select(server => NodeOf(server.Id)).Distinct()
            .ToArray();
        if (!HasMajority)
            return "No majority of the voters has answered.";
        if (Difference() is { } difference)
            return difference;
        return leaders switch
        {
            [var leader] => Leader is { } status && HasStuckDisk(status)
                ? $"{leader.Name} leads, but its disk is stuck, so it may refuse writes." : null,
            [] => "There is no leader.",
            _ => $"{string.Join(" and ", leaders)} both claim to lead. Run the command again.",
        };
    }

    private bool HasMajorityWithout(NodeId absent)
    {
        var working = Working.Except([absent]).ToList();
        return Members.Reached(voter => working.Contains(voter) ? 1 : 0) >= 1;
    }

    /// <summary>A server without a configuration is still starting, or has lost its data.</summary>
    private bool CanVote(ServerStatus server) => server.Configuration.Members.Count > 0 && !server.HasLostFiles
        && Leader?.Followers.Any(follower => follower.Id == server.Id && follower.HasLostData) != true;

    /// <summary>
    /// Whether a server has not answered because others refuse its certificate. A certificate must name the address of
    /// its member, but no other address that a client uses.
    /// </summary>
    private bool HasBadCertificate(ServerAnswer answer) => answer.Failure?.TlsFault == TlsFault.ExpiredCertificate
        || (answer.Failure?.TlsFault == TlsFault.RefusedCertificate
            && Members.Members.Any(member => member.Address == answer.Address));

    /// <summary>The nodes with a fault that does not heal by itself. A node that is only down has none.</summary>
    private string[] Unhealthy() =>
    [
        // Without a leader, each node is behind, and none is the cause.
        .. Known.Where(server => server.Faults.Count > 0 || (Leader is not null && server.ConditionRemarks.Count > 0))
            .Select(server => server.Id)
            .Union(from follower in Leader?.Followers ?? [] where follower.HasLostData select follower.Id)
            .Union(from follower in Leader?.Followers ?? [] where follower.RepeatsSnapshots select follower.Id)
            .Union(Stuck)
            .Select(NodeOf).Order().Select(id => id.Name),
        // Such a node cannot say it itself, because the handshake fails.
        .. _answers.Where(answer => HasBadCertificate(answer) || answer.Failure is { IsServerTooOld: true })
            .Select(answer => answer.Address),
    ];

    /// <summary>
    /// Compares the data of the servers after the last entry for which several have a hash.
    /// </summary>
    /// <returns>Which servers differ; <see langword="null"/> if none does.</returns>
    private string? Difference()
    {
        var latest = Known.SelectMany(server => server.Hashes.Select(state => (server.Id, state.Index, state.Hash)))
            .Distinct().GroupBy(state => state.Index).Where(states => states.Count() > 1)
            .MaxBy(states => states.Key.Value);
        string[][] alike =
        [
            .. (latest ?? Enumerable.Empty<(NodeId Id, LogIndex, ulong Hash)>())
                .GroupBy(state => state.Hash, state => NodeOf(state.Id).Name).Select(names => names.Order().ToArray())
                .OrderByDescending(names => names.Length),
        ];
        if (alike.Length < 2)
            return null;
        var odd = string.Join(" and ", alike.Skip(1).SelectMany(names => names));
        var advice = alike[0].Length > alike[1].Length ? $" {AdviceOnMinority(odd)}" : "";
        return $"After entry {latest!.Key}, {odd} has other data than {string.Join(" and ", alike[0])}.{advice}";
    }

    /// <summary>The majority is wrong if one of its members has come back with an old copy of its directory.</summary>
    private static string AdviceOnMinority(string odd) =>
        $"Keep a copy of the directory of {odd}, which may have writes that the others lack. Then replace {odd}.";
}
