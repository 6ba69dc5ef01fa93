namespace RaftKv.Etcd.Calls;

/// <summary>What a method needs of a member. A member that lacks it sends the client to another one.</summary>
internal enum MemberNeed
{
    /// <summary>Nothing. An operator has chosen this member, and no other one would do.</summary>
    None,

    /// <summary>It has been current once, and so knows the users. The request then shows what else it needs.</summary>
    FirstRead,

    /// <summary>It also reaches a leader, which does the work.</summary>
    Leader,

    /// <summary>It is current, for as long as the call lasts.</summary>
    Current,
}
