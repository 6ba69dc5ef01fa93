namespace RaftKv.Rpc;

/// <summary>Why a node has refused or ended work to protect itself. The names are labels of a metric.</summary>
internal enum RefusalCause
{
    /// <summary>The connection has too many calls in progress.</summary>
    ConnectionCalls,

    /// <summary>There is no memory for the request.</summary>
    RequestMemory,

    /// <summary>There is no memory for the answer.</summary>
    AnswerMemory,

    /// <summary>There is no memory for another stream or watch.</summary>
    WatchMemory,

    /// <summary>Too many reads or queries wait.</summary>
    ReadQueue,

    /// <summary>A long read keeps too much compacted history.</summary>
    SlowRead,

    /// <summary>The client has stopped reading while others wait for its memory.</summary>
    StalledClient,

    /// <summary>The leader has too many writes in progress.</summary>
    WriteQueue,

    /// <summary>The leader applies its committed entries too slowly.</summary>
    ApplyLag,

    /// <summary>The heap of a voter is nearly full.</summary>
    FullHeap,

    /// <summary>No majority of the voters has disk space for a write at the moment.</summary>
    FullDisk,

    /// <summary>The writes in progress, or their results, may fill the store's memory or quota.</summary>
    FullStore,

    /// <summary>The leader is handing over.</summary>
    LeaderTransfer,
}
