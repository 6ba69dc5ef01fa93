namespace RaftKv.Consensus;

/// <summary>
/// The payload bytes of the leader's entries that are not yet both committed and durable here. They accumulate in
/// memory if a majority is slow, and also if the majority is fast but the leader's own disk hangs.
/// </summary>
internal sealed class Backlog
{
    private LogIndex _settled;

    /// <summary>The number of bytes.</summary>
    public long Bytes { get; private set; }

    /// <summary>Starts a new count with all entries after <paramref name="settled"/>, for a new leader.</summary>
    public void Restart(RaftLog log, LogIndex settled)
    {
        (_settled, Bytes) = (LogIndex.Max(settled, log.BaseIndex), 0);
        for (var index = _settled.Next; index <= log.LastIndex; index = index.Next)
            Bytes += log[index].Data.Length;
    }

    /// <summary>Adds an entry.</summary>
    public void Add(int bytes) => Bytes += bytes;

    /// <summary>Subtracts the entries up to <paramref name="index"/>.</summary>
    public void Settle(RaftLog log, LogIndex index)
    {
        while (_settled < index)
        {
            _settled = _settled.Next;
            Bytes -= log[_settled].Data.Length;
        }
    }
}
