namespace RaftKv.Etcd.Calls;

/// <summary>A method needs its member in some condition, or else that member sends the client away.</summary>
internal enum MemberNeed
{
    /// <summary>Nothing. An operator has chosen this member, and no other one would do.</summary>
    None,

    /// <summary>It has been current once, and so knows the users. The request then shows what else it needs.</summary>
    FirstRead,

    /// <summary>The same, but soon. Each renewal then waits for a leader only as long as its lease allows.</summary>
    Renewals,

    /// <summary>It also reaches a leader, which does the work.</summary>
    Leader,

    /// <summary>It applies the changes in their order, however late, for as long as the stream lasts.</summary>
    Progress,

    /// <summary>It is current.</summary>
    Current,
}
