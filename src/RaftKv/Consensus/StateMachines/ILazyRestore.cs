using RaftKv.Platform;

namespace RaftKv.Consensus;

/// <summary>A restore whose state can leave parts in the files of its snapshot, and read them later.</summary>
internal interface ILazyRestore
{
    /// <summary>Whether to do so with files of this length. Ask before the first read.</summary>
    bool TryBeLazy(long bytes);

    /// <summary>Says where the next bytes come from.</summary>
    /// <param name="file">The content of the file.</param>
    /// <param name="offset">The offset of the next byte in it.</param>
    /// <param name="loan">Keeps the file. Dispose it after the last read has begun.</param>
    void BeginFile(IDirectReader file, long offset, IDisposable loan);
}
