using Microsoft.Extensions.Logging;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Storage;

namespace RaftKv.Maintenance;

/// <summary>
/// Decides whether a member with an empty directory founds a cluster, joins one, or has lost its data. etcd's flags say
/// the same in the first and the last case, so the member asks the others.
/// </summary>
/// <remarks>
/// It first listens for a living cluster, whose members the flags may not name. Then it founds a cluster when a
/// majority of the founders answers, or all if the plan says so, and none of them has seen an election. After an
/// election, only the leader knows for certain whether this member has run.
/// </remarks>
internal sealed partial class BlankMember(MemberPlan plan, KvServerOptions options, NodePlatform platform, ILogger log)
{
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(50);

    private readonly string[] _others =
        [.. plan.Initial.Members.Select(member => member.Address).Where(address => address != options.Address)];

    private string? _reason;

    private string Replace => $"{plan.Advice.Replace} That needs a majority with data. Without one, "
        + $"{plan.Advice.Recover} on a member that has data.";

    private string WithoutLeader =>
        "Start the members that have data. If a majority has lost its data for good, no leader will come: keep the "
        + $"data of the survivors, and {plan.Advice.Recover} on one of them, or restore a backup.";

    private TimeSpan TimeToListen => BlankServer.TimeToListen(options);

    private int NeededFounders => plan.WaitsForAll ? plan.Initial.Members.Count : (plan.Initial.Members.Count / 2) + 1;

    /// <summary>Waits until the answers allow a decision.</summary>
    /// <returns>The member's id, and the first configuration if it is a founder.</returns>
    /// <exception cref="MissingStorageException">The member must not start.</exception>
    public async Task<(NodeId Id, Configuration? Founders)> DecideAsync()
    {
        if (!plan.IsNew && _others.Length == 0)
            throw Refusal("the cluster is said to exist, but --initial-cluster names no other member to ask.");
        using var listener = plan.IsNew ? new BlankServer(options, platform) : null;
        await using var calls = new MemberCalls(platform, options);
        var began = platform.Time.GetTimestamp();
        for (var hasSeenCluster = false; ; await Task.Delay(_pause, platform.Time))
        {
            // Taken before the questions, so that every caller of this time gets one.
            var listened = platform.Time.GetElapsedTime(began);
            string[] asked = [.. _others.Union(listener?.Callers ?? [])];
            var answers = await calls.AskAsync(asked);
            var running = answers.Where(answer => answer.Status is { Term.Value: > 0 }).ToArray();
            hasSeenCluster |= running.Length > 0;
            listener?.HasSeenCluster = hasSeenCluster;
            if (running.Length > 0 && await AskLeaderAsync(calls, running) is { } members)
                return Enter(members);
            // A caller takes this node for a member, so the cluster exists, even if it does not answer now.
            var isUnknownToOthers = listener?.Callers.Except(_others).Any() == false;
            if (listened >= TimeToListen && !hasSeenCluster && isUnknownToOthers && AreEnoughReady(answers))
            {
                WarnOfAbsent(answers);
                return (options.Replica.Raft.Id, Founders());
            }

            if (listened > 2 * TimeToListen)
                Explain(answers, isFounding: plan.IsNew && !hasSeenCluster && isUnknownToOthers);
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
        var newest = running.Select(answer => answer.Status!).MaxBy(status => status.ConfigurationIndex)!;
        var addresses = running.Select(answer => answer.Address)
            .Union(newest.Configuration.Members.Select(member => member.Address));
        try
        {
            var members = await calls.CallAsync(
                [.. addresses.Where(address => address != options.Address)], newest.Configuration.Founding,
                incarnation: 0, clerk => clerk.GetSettledMembersAsync(CancellationToken.None));
            // A caller that the flags do not name may stop this node, but it must not become its cluster.
            if (!plan.IsNew)
                plan.Addresses.Learn(members, newest.ConfigurationIndex);
            return members;
        }
        catch (ClerkException)
        {
            // The cluster may have no leader for lack of this member.
            return plan.IsNew && MemberProfile.Of(Find(newest.Configuration)) is { HasRun: true }
                ? newest.Configuration
                : null;
        }
    }

    private (NodeId Id, Configuration? Founders) Enter(Configuration members)
    {
        if (Find(members) is not { } self)
            return plan.IsOfClass ? (UnusedId(members), null) : throw Refusal(
                $"the running cluster has no member at {options.Address}. Check --data-dir and "
                + "--initial-advertise-peer-urls. If the member is new, run `etcdctl member add` first.");
        if (MemberProfile.Of(self) is not { HasRun: true } && self.Role == MemberRole.Learner)
            return plan is { IsNew: true, IsOfClass: false }
                ? throw Refusal("it was added to a running cluster. Give --initial-cluster-state=existing.")
                : (self.Id, null);
        if (MemberProfile.Of(self) is not { HasRun: false })
            throw Refusal(
                $"the cluster knows that it has run. Look for its data: is {plan.Advice.Directory} right, and the "
                + $"volume mounted? If the data is lost, the member must not vote again. {Replace}");
        return members.Founding == plan.Initial.Founding && self.Id == options.Replica.Raft.Id
            ? (self.Id, plan.Initial)
            : throw Refusal(
                $"the running cluster was restored, or created with another {plan.Advice.Founders}. Start the member "
                + $"like the others, or replace it. {Replace}");
    }

    /// <summary>No vote was ever given under this id, so the member is a new one.</summary>
    private NodeId UnusedId(Configuration members) =>
        new(Math.Max(options.Replica.Raft.Id.Value, members.HighestId.Value + 1));

    private Member? Find(Configuration members) => members.Members.Cast<Member?>().FirstOrDefault(
        member => options.Address.Equals(member!.Value.Address, StringComparison.OrdinalIgnoreCase));

    private MissingStorageException Refusal(string reason) =>
        new($"Member {plan.Profile.Name} has no data, and {reason}");

    private void Explain(ServerAnswer[] answers, bool isFounding)
    {
        var details = answers.Select(answer => $"{answer.Address}: " + answer switch
        {
            { Failure: { } failure } => failure.Message,
            { Status.IsStarting: true } => "is starting",
            { Status.Term.Value: > 0 } => "runs",
            _ => IsReady(answer) ? "is new" : $"has another {plan.Advice.Founders}",
        });
        var reason = isFounding
            ? $"{(plan.WaitsForAll ? "all" : "a majority of the")} initial members ({string.Join("; ", details)})"
            : $"the cluster's leader ({string.Join("; ", details)}). {WithoutLeader}";
        if (reason != _reason)
            LogWaiting(log, _reason = reason);
    }

    [LoggerMessage(8, LogLevel.Warning, "this member has no data, and waits for {Reason}", EventName = "Waiting")]
    private static partial void LogWaiting(ILogger logger, string reason);

    [LoggerMessage(
        12, LogLevel.Warning,
        "this server creates a new, empty cluster without {Absent}. If an absent server has data, there are two "
        + "clusters now. WaitForAllMembers=true rules that out",
        EventName = "FoundingWithout")]
    private static partial void LogFoundingWithout(ILogger logger, string absent);
}
