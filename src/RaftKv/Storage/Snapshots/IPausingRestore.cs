namespace RaftKv.Storage;

/// <summary>A restore that may have to wait between two chunks.</summary>
internal interface IPausingRestore
{
    /// <summary>Completes when the next chunk may follow.</summary>
    Task WaitAsync();
}
