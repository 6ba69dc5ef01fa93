namespace RaftKv.Rpc;

/// <summary>The state of a request that a server has not answered yet.</summary>
internal enum RequestState
{
    /// <summary>The request may never be answered here.</summary>
    Stalled,

    /// <summary>It waits at a follower that hears its leader. That follower may be far behind the others.</summary>
    Following,

    /// <summary>It will be answered, and no other server would do that sooner.</summary>
    Advancing,
}
