using Microsoft.Extensions.Logging;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Maintenance;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Storage;

namespace RaftKv.Startup;

/// <summary>
/// Decides whether a member with an empty directory founds a cluster, joins one, or has lost its data. etcd's flags say
/// the same in the first and the last case, so the member asks the others.
/// </summary>
/// <remarks>The README of this folder has the rules as a table.</remarks>
internal sealed partial class BlankMember(MemberPlan plan, KvServerOptions options, NodePlatform platform, ILogger log)
{
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(50);

    private readonly string[] _others =
        [.. plan.Initial.Members.Select(member => member.Address).Where(address => address != options.Address)];

    private ClusterLife? _namedCluster;
    private string? _reason;

    /// <summary>Whether the member runs a user's state machine instead of a store.</summary>
    public bool HasOwnStateMachine { get; init; }

    private string Replace => $"{plan.Advice.Replace} That needs a majority with data. Without one, "
        + $"{plan.Advice.Recover} on a member that has data.";

    private string WithoutLeader =>
        "Start the members that have data. If a majority has lost its data for good, no leader will come: keep the "
        + $"data of the survivors, and {plan.Advice.Recover} on one of them, or restore a backup.";

    private int NeededFounders => plan.WaitsForAll ? plan.Initial.Members.Count : (plan.Initial.Members.Count / 2) + 1;

    /// <summary>Enough for a cluster to replace a leader that has called, and for the next one to dial.</summary>
    private TimeSpan EvidenceLifetime => (2 * TimeToListen(options)) + (4 * options.Replica.Raft.ElectionTimeout);

    /// <summary>Returns the time within which a leader dials a node that it misses.</summary>
    public static TimeSpan TimeToListen(KvServerOptions options) =>
        options.Replica.Raft.HeartbeatInterval + (2 * options.Rpc.MaxBackoff);

    /// <summary>Waits until the answers allow a decision.</summary>
    /// <exception cref="MissingStorageException">The member must not start.</exception>
    public async Task<Decision> DecideAsync()
    {
        if (!plan.IsNew && _others.Length == 0)
            throw Refusal("the cluster is said to exist, but --initial-cluster names no other member to ask.");
        using var listener = plan.IsNew ? new BlankServer(options.Node, platform) : null;
        var evidence = listener is null
            ? null
            : new ClusterEvidence(listener, _others, platform.Time, EvidenceLifetime);
        await using var calls = new MemberCalls(platform, options);
        var began = platform.Time.GetTimestamp();
        for (var hasSeenCluster = false; ; await Task.Delay(_pause, platform.Time))
        {
            // Taken before the questions, so that every caller of this time gets one.
            var listened = platform.Time.GetElapsedTime(began);
            string[] asked = [.. _others.Union(listener?.Callers ?? [])];
            var answers = await calls.AskAsync(asked);
            var running = SelectRunning(answers);
            RequireOwnKind(running);
            hasSeenCluster |= running.Length > 0;
            evidence?.Update(answers);
            var suspectsCluster = hasSeenCluster || evidence is not { ForbidsFounding: false };
            listener?.HasSeenCluster = suspectsCluster;
            var mayFound = !suspectsCluster && evidence is { Starting.Count: 0 };
            if (running.Length > 0 && await AskLeaderAsync(calls, running) is { } members)
                return Enter(members);
            if (listened >= TimeToListen(options) && mayFound && AreEnoughReady(answers))
            {
                WarnOfAbsent(answers);
                return new Decision(options.Replica.Raft.Id) { Founders = Founders() };
            }

            if (listened > 2 * TimeToListen(options))
                Explain(answers, hasSeenCluster ? null : evidence);
        }
    }

    private static ServerStatus Newest(ServerAnswer[] running) =>
        running.Select(answer => answer.Status!).MaxBy(status => status.ConfigurationIndex)!;

    /// <summary>
    /// Selects the servers that have seen an election. Once a named member has told its cluster, the callers of other
    /// clusters no longer count.
    /// </summary>
    private ServerAnswer[] SelectRunning(ServerAnswer[] answers)
    {
        var running = Array.FindAll(answers, answer => answer.Status is { Term.Value: > 0 });
        var named = Array.FindAll(running, answer => _others.Contains(answer.Address));
        if (named.Length > 0 && Newest(named) is { Configuration.Founding: not 0 } newest)
            _namedCluster = new ClusterLife(newest.Configuration.Founding, newest.Incarnation);
        return Array.FindAll(running, answer => _namedCluster?.IsForeign(answer.Status!) != true);
    }

    private void RequireOwnKind(ServerAnswer[] running)
    {
        var own = ServerStatus.NameContent(HasOwnStateMachine);
        foreach (var (address, status, _) in running.Where(answer => _others.Contains(answer.Address)))
        {
            if (status!.Content is { } other && other != own)
                throw Refusal($"it runs {own}, but the member at {address} runs {other}. Check the addresses.");
        }
    }

    /// <summary>A server that still reads its data may have seen an election.</summary>
    private bool AreEnoughReady(ServerAnswer[] answers) =>
        1 + answers.Count(IsReady) >= NeededFounders
        && !answers.Any(answer => answer.Status is { IsStarting: true });

    /// <summary>An absent member may have the data of a cluster that the others have never belonged to.</summary>
    private void WarnOfAbsent(ServerAnswer[] answers)
    {
        var absent = string.Join(", ", answers.Where(answer => !IsReady(answer)).Select(answer => answer.Address));
        if (plan.IsOfClass && absent.Length > 0)
            LogFoundingWithout(log, absent);
    }

    private bool IsReady(ServerAnswer answer) => answer.Status is { } status
        && plan.Initial.Find(status.Id)?.Address == answer.Address
        && (status.Configuration.Founding == 0 || status.Configuration.Founding == plan.Initial.Founding);

    /// <summary>A lone founder may have missed its former cluster. With another fingerprint, they never mix.</summary>
    private Configuration Founders() => _others.Length == 0
        ? MemberPlan.WithFingerprint(plan.Initial.Members, platform.Entropy.NextUInt64())
        : plan.Initial;

    /// <returns>The committed members; <see langword="null"/> if no leader answers.</returns>
    private async Task<Configuration?> AskLeaderAsync(MemberCalls calls, ServerAnswer[] running)
    {
        var newest = Newest(running);
        var addresses = running.Select(answer => answer.Address)
            .Union(newest.Configuration.Members.Select(member => member.Address));
        try
        {
            var members = await calls.CallAsync(
                [.. addresses.Where(address => address != options.Address)], newest.Configuration.Founding,
                newest.Incarnation, clerk => clerk.GetSettledMembersAsync(CancellationToken.None));
            // A caller that the flags do not name may stop this node, but it must not become its cluster.
            if (!plan.IsNew)
                plan.Addresses.Learn(members, newest.ConfigurationIndex);
            return members;
        }
        catch (ClerkException)
        {
            // The cluster may have no leader for lack of this member.
            return plan.IsNew && FirstStarts.HasRun(Find(newest.Configuration))
                ? newest.Configuration
                : null;
        }
    }

    private Decision Enter(Configuration members)
    {
        if (Find(members) is not { } self)
            return plan.IsOfClass ? Join(UnusedId(members)) : throw Refusal(
                $"the running cluster has no member at {options.Address}. Check --data-dir and "
                + "--initial-advertise-peer-urls. If the member is new, run `etcdctl member add` first.");
        if (MemberProfile.Of(self) is not { HasRun: true } && self.Role == MemberRole.Learner)
            return plan is { IsNew: true, IsOfClass: false }
                ? throw Refusal("it was added to a running cluster. Give --initial-cluster-state=existing.")
                : Join(self.Id);
        if (MemberProfile.Of(self) is not { HasRun: false })
            throw Refusal(
                $"the cluster knows that it has run. Look for its data: is {plan.Advice.Directory} right, and the "
                + $"volume mounted? If the data is lost, the member must not vote again. {Replace}");
        return members.Founding == plan.Initial.Founding && self.Id == options.Replica.Raft.Id
            ? new Decision(self.Id) { Founders = plan.Initial }
            : throw Refusal(
                $"the running cluster was restored, or created with another {plan.Advice.Founders}. Start the member "
                + $"like the others, or replace it. {Replace}");
    }

    private Decision Join(NodeId id) => new(id) { Joins = _namedCluster };

    /// <summary>No vote was ever given under this id, so the member is a new one.</summary>
    private NodeId UnusedId(Configuration members) =>
        new(Math.Max(options.Replica.Raft.Id.Value, members.HighestId.Value + 1));

    private Member? Find(Configuration members) => members.Members.Cast<Member?>().FirstOrDefault(
        member => options.Address.Equals(member!.Value.Address, StringComparison.OrdinalIgnoreCase));

    private MissingStorageException Refusal(string reason) =>
        new($"Member {plan.Profile.Name} has no data, and {reason}");

    /// <param name="answers">The last round of answers.</param>
    /// <param name="evidence">The signs of a cluster; <see langword="null"/> if it certainly exists.</param>
    private void Explain(ServerAnswer[] answers, ClusterEvidence? evidence)
    {
        var details = answers.Select(answer => $"{answer.Address}: " + answer switch
        {
            { Failure: { } failure } => failure.Message,
            { Status.IsStarting: true } => "is starting, or knows of a cluster",
            { Status.Term.Value: > 0 } => "runs",
            _ => IsReady(answer) ? "is new" : $"has another {plan.Advice.Founders}",
        });
        var told = string.Join("; ", details);
        var reason = evidence switch
        {
            null => $"the cluster's leader ({told}). {WithoutLeader}",
            { ForbidsFounding: true } =>
                $"an answer of an existing cluster, because {evidence.Describe()} ({told}). Check the names, "
                + "firewalls and settings with which it reaches that cluster. To create a new, empty cluster instead, "
                + "stop the old members",
            { Starting.Count: > 0 } when AreEnoughReady(answers) =>
                $"the return of {string.Join(", ", evidence.Starting)}, which was starting ({told})",
            _ => $"{(plan.WaitsForAll ? "all" : "a majority of the")} initial members ({told})",
        };
        if (reason != _reason)
            LogWaiting(log, _reason = reason);
    }

    [LoggerMessage(8, LogLevel.Warning, "this member has no data, and waits for {Reason}", EventName = "Waiting")]
    private static partial void LogWaiting(ILogger logger, string reason);

    [LoggerMessage(
        12, LogLevel.Warning,
        "this server creates a new, empty cluster without {Absent}. If an absent server has data, there are two "
        + "clusters now. Without WaitForAllMembers=false, it would have waited",
        EventName = "FoundingWithout")]
    private static partial void LogFoundingWithout(ILogger logger, string absent);

    /// <summary>How a member without data starts.</summary>
    /// <param name="Id">The member's id.</param>
    internal sealed record Decision(NodeId Id)
    {
        /// <summary>The first configuration, if the member is a founder.</summary>
        public Configuration? Founders { get; init; }

        /// <summary>The cluster of the named members, if the member joins it.</summary>
        public ClusterLife? Joins { get; init; }
    }
}
