using RaftKv.Platform;

namespace RaftKv.Scheduling;

/// <summary>A restore whose state can leave parts on the disk: in its snapshot, or in a scratch file.</summary>
internal interface ILazyRestore
{
    /// <summary>Waits until the scratch file has caught up. Await it between two chunks.</summary>
    Task WaitAsync();

    /// <summary>Whether to leave parts in files of this length. Ask before the first read.</summary>
    bool TryBeLazy(long bytes);

    /// <summary>Says where the next bytes come from.</summary>
    /// <param name="file">The content of the file.</param>
    /// <param name="offset">The offset of the next byte in it.</param>
    /// <param name="loan">Keeps the file. Dispose it after the last read has begun.</param>
    void BeginFile(IDirectReader file, long offset, IDisposable loan);
}
