using RaftKv.Etcd.Calls;
using RaftKv.KeyValue;
using RaftKv.Server;

namespace RaftKv.Etcd.Services;

/// <summary>Limits the memory of the large ranges that a member reads and sends at the same time.</summary>
/// <param name="maxBytes">See <see cref="EtcdLimits.MaxRangeMemoryBytes"/>.</param>
/// <param name="account">The account of the node.</param>
/// <param name="evictor">Lets values give way; <see langword="null"/> if they stay in memory.</param>
internal sealed class RangeMemory(long maxBytes, MemoryAccount account, ValueEvictor? evictor)
{
    private long _reservedBytes;

    /// <summary>Changes the memory of one range. A range that is alone may take all that the node can spare.</summary>
    /// <param name="from">Its memory so far.</param>
    /// <param name="to">Its memory from now on.</param>
    /// <param name="isOnePage">Whether it fits in a page. Then only the node's account limits it.</param>
    /// <exception cref="EtcdException">The member does not have the memory.</exception>
    public void Change(long from, long to, bool isOnePage = false)
    {
        var others = _reservedBytes - from;
        if (to <= from)
            account.Add(MemoryUse.Answers, to - from);
        else if (!isOnePage && others > 0 && to > maxBytes - others)
            throw EtcdException.TooManyRequests();
        else if (!account.TryAdd(MemoryUse.Answers, to - from, isSmall: false))
            throw others > 0 ? EtcdException.TooManyRequests() : TooLarge(to);
        _reservedBytes = others + to;
        if (to > from)
            evictor?.Schedule();
    }

    private static EtcdException TooLarge(long bytes) => EtcdException.Of(
        GrpcStatus.ResourceExhausted,
        $"this member has no memory for a response that takes more than {bytes} bytes of its heap; "
        + "read the range in pages, with a limit");
}
