namespace RaftKv.KeyValue;

/// <summary>The heap of the program that hosts a class, and its garbage collector.</summary>
internal interface IProcessHeap
{
    /// <summary>The live objects and the garbage.</summary>
    long UsedBytes { get; }

    /// <summary>The objects that have survived the last full collection.</summary>
    long LiveBytes { get; }

    /// <summary>Frees the recent garbage. The pause does not grow with the old objects.</summary>
    void CollectYoung();

    /// <summary>Asks for a full collection during which the program goes on. It may not come.</summary>
    void CollectInBackground();
}
