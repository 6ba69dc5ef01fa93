namespace RaftKv.Rpc;

/// <summary>What a server can say about a request that it has not answered yet.</summary>
internal enum RequestState
{
    /// <summary>The request may never be answered here.</summary>
    Stalled,

    /// <summary>It waits at a follower that hears its leader. That follower may be far behind the others.</summary>
    Following,

    /// <summary>It will be answered, and no other server would do that sooner.</summary>
    Advancing,
}
