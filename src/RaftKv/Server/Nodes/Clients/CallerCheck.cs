using RaftKv.Consensus;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Rpc;

namespace RaftKv.Server;

/// <summary>
/// Finds out who calls at the node's port, and whether permissions apply to that caller. A port without verified
/// certificates believes a caller that says it is a member, as etcd's peer port does.
/// </summary>
/// <param name="clients">The permissions of the groups.</param>
internal sealed class CallerCheck(NodeAccess clients)
{
    /// <summary>Compares a password with its hash, off the loop; <see langword="null"/>: this node cannot.</summary>
    public Func<string, Password?, CancellationToken, Task<bool>>? MatchesPassword { get; set; }

    /// <summary>Whether a caller may do everything in a group, as a member may.</summary>
    public bool IsExempt(GroupId group, RpcReply caller) => caller.IsToMember
        && (!caller.IsUnproven || caller.IsLastKnownRoot || !clients.HasUsers(group));

    /// <summary>Checks the password of a caller that has given one. Call it before each request.</summary>
    /// <returns>The answer to a caller that gets no further here; otherwise <see langword="null"/>.</returns>
    public async ValueTask<KvReply?> LogInAsync(GroupId group, RpcReply caller, Raft raft, Referral referral)
    {
        if (caller.Login?.Login is not { } login || IsExempt(group, caller))
            return null;
        if (clients.Of(group) is not { HasUsers: true, ChecksPasswords: true } users)
            return null;
        if (MatchesPassword is not { } matches)
            return new KvReply(KvStatus.Rejected, "permission denied: a host needs AddEtcdApi for passwords");

        var isKnown = users.PermitsAdministration(login.User) is not null;
        var user = users.LastKnownUser(login.User);
        var isRight = await caller.CheckLoginAsync(
            user.Hash, closing => matches(login.Password, user.Password, closing));
        // Without a majority, root must still get the last copy. Where any caller can claim to be a member, an
        // outdated password opens nothing further.
        caller.IsLastKnownRoot = isRight && !isKnown && caller.IsUnproven && user.IsRoot;
        if (isRight || !isKnown)
            return isRight ? null : users.Refusal(isPermitted: null, login.User, administers: false);
        // A member that is behind may lack a new user or password.
        return raft.Role == Consensus.Role.Leader
            ? new KvReply(KvStatus.Rejected, "permission denied: the user's name or password is wrong")
            : referral.To(raft.Leader);
    }
}
