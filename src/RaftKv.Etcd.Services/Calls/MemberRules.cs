using RaftKv.Consensus;
using RaftKv.Etcd.Services;
using RaftKv.Etcd.Users;
using RaftKv.Server;
using RaftKv.Startup;

namespace RaftKv.Etcd.Calls;

/// <summary>The refusals of a member. Most apply only with <see cref="EtcdLimits.HasEtcdFlags"/>.</summary>
internal sealed class MemberRules(Store store, UserRules users)
{
    /// <summary>As in etcd, a learner with this share of the log is in sync.</summary>
    private const double ReadyShare = 0.9;

    private const string LoginPath = "/etcdserverpb.Auth/Authenticate";

    /// <summary>
    /// Whether even the calls that answer without a leader need a user. A member that has found no leader since its
    /// start has only the users of its own copy.
    /// </summary>
    public bool NeedsLogin =>
        Apply && (users.Current is not null || RestoredUsers.Of(store.StateMachine).Enabled);

    private bool Apply => store.Limits.HasEtcdFlags;

    private Raft Raft => store.Replica.Raft;

    /// <summary>A member that was added as a voter passes through the role of a learner unseen.</summary>
    public static bool IsLearner(Member member) =>
        member.Role == MemberRole.Learner && MemberProfile.Of(member) is not { AwaitsVote: true };

    /// <summary>Clients take a call to another member after this error.</summary>
    public void RequireVoter()
    {
        if (Apply && Raft.Configuration.Find(Raft.Id) is { } self && IsLearner(self))
            throw EtcdException.Of(GrpcStatus.FailedPrecondition, "rpc not supported for learner");
    }

    /// <summary>
    /// A member that has lost its files serves only what a backup needs, with or without etcd's flags. It could forward
    /// writes, but it would never learn that a permission has ended.
    /// </summary>
    public void RequireFiles(Method method)
    {
        if (LacksFiles(method))
            throw EtcdException.NoLeader();
    }

    /// <summary>Finds a call's need. A member without its files is never current, so its clients move.</summary>
    public MemberNeed NeedOf(Method method) =>
        method.Needs != MemberNeed.None && LacksFiles(method) ? MemberNeed.Current : method.Needs;

    public void RequireLeader()
    {
        if (Apply && Raft.Role != Role.Leader)
            throw EtcdException.Of(GrpcStatus.FailedPrecondition, "not leader");
    }

    /// <summary>Requires any user, for a call that must answer without a leader.</summary>
    public void RequireLogin(Call call)
    {
        if (NeedsLogin)
            _ = call.Access;
    }

    /// <summary>Refuses a promotion at once. The leader would wait for the learner longer than a client does.</summary>
    public async Task RequireInSyncAsync(Member learner)
    {
        if (!Apply)
            return;
        var needed = Raft.CommitIndex.Value * ReadyShare;
        var channels = store.Node.ChannelsOf(GroupId.First);
        var status = await channels.AskStatusAsync(learner, Raft.Options.MemberCallTimeout);
        // Clients repeat a promotion after this error. A learner commits a snapshot long before it has loaded it.
        if (status is not { Condition: MemberCondition.Current } || status.Applied.Value + 1 < needed)
            throw Failures.LearnerNotInSync();
    }

    private bool LacksFiles(Method method) =>
        Raft.IsWithdrawn && method is { ServesOnLearner: false, ServesAlone: false, Path: not LoginPath };
}
