namespace RaftKv.Client;

/// <summary>A loop on a real thread. A program's callbacks must not run there, because they may block.</summary>
internal interface IThreadedLoop
{
    /// <summary>Cancels a token now. Its callbacks run on a new thread, because the thread pool may be busy.</summary>
    void CancelElsewhere(CancellationTokenSource source);
}
