using RaftKv.KeyValue;

namespace RaftKv.Etcd.Connections;

/// <summary>The disk space for all <see cref="ResponseSpool"/>s of a member. Any thread may use it.</summary>
/// <param name="createFile">Creates an empty scratch file, on any thread.</param>
/// <param name="limitBytes">The most bytes of all files.</param>
/// <param name="stallTimeout">See <see cref="Rpc.RpcOptions.StallTimeout"/>.</param>
internal sealed class SpoolSpace(Func<IScratchFile> createFile, long limitBytes, TimeSpan stallTimeout)
{
    /// <summary>The streams of a connection take turns, so one may wait longer than its connection.</summary>
    private const int TimeoutsOfChunk = 3;

    private long _bytes;

    /// <summary>How long a client may need for a chunk of a file. Otherwise it could keep the space for ever.</summary>
    public TimeSpan ChunkTimeout => TimeoutsOfChunk * stallTimeout;

    public IScratchFile CreateFile() => createFile();

    public bool TryReserve(long bytes)
    {
        if (Interlocked.Add(ref _bytes, bytes) <= limitBytes)
            return true;
        Release(bytes);
        return false;
    }

    public void Release(long bytes) => Interlocked.Add(ref _bytes, -bytes);
}
