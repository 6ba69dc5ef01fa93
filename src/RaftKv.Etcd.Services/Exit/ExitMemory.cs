using RaftKv.Etcd.Calls;
using RaftKv.Rpc;
using RaftKv.Scheduling;
using RaftKv.Server;

namespace RaftKv.Etcd.Exit;

/// <summary>The exit's part of the node's memory account: its limits, and the refusals at them.</summary>
/// <param name="account">The account of the node.</param>
/// <param name="evictor">Lets values give way; <see langword="null"/> if they stay in memory.</param>
/// <param name="refusals">Counts the refusals.</param>
/// <param name="limits">The limits of the API.</param>
internal sealed class ExitMemory(
    MemoryAccount account, ValueEvictor? evictor, RefusalCounts refusals, EtcdLimits limits)
{
    // Answers of more than a page. They cannot wait while they grow, so they have a limit of their own.
    private long _longBytes;

    public RefusalCounts Refusals => refusals;

    /// <summary>What events may still take, within their share and beside small work. It may be negative.</summary>
    public long FreeBytesForEvents
    {
        get
        {
            // Responses get a third of the memory for small work. See FitsBesideSmallWork.
            var unreserved = Math.Max(0, account.UnreservedBytes);
            var ofSmallWork = account.FreeBytesForWork(isSmall: true) - unreserved - (2 * BytesTakenFromSmallWork);
            return Math.Min(LimitOf(MemoryUse.Events) - BytesOf(MemoryUse.Events), unreserved + (ofSmallWork / 3));
        }
    }

    private long BytesTakenFromSmallWork => Math.Clamp(
        -account.UnreservedBytes, 0, account.BytesOf(MemoryUse.Answers) + account.BytesOf(MemoryUse.Events));

    /// <summary>The memory of a use beyond which no further response is admitted.</summary>
    public long LimitOf(MemoryUse use) =>
        use == MemoryUse.Events ? account.ShareOf(use)
        : limits.MaxAnswerMemoryBytes > 0 ? limits.MaxAnswerMemoryBytes
        : account.Policy.UnsentAnswerBytes;

    /// <summary>The memory that counts towards <see cref="LimitOf"/>.</summary>
    public long BytesOf(MemoryUse use) => account.BytesOf(use) - (use == MemoryUse.Answers ? _longBytes : 0);

    /// <summary>Whether the node as a whole can spare the memory.</summary>
    public bool NodeHasMemory(long bytes) => bytes <= MemoryAccount.SmallBytes
        ? FitsBesideSmallWork(bytes)
        : bytes <= account.FreeBytesForWork(isSmall: false);

    /// <summary>A built page cannot wait any more, so it counts as small work unless the heap is full.</summary>
    public bool NodeHasMemoryForPage(long bytes) =>
        account.IsHeapFull ? NodeHasMemory(bytes) : FitsBesideSmallWork(bytes);

    /// <summary>Like <see cref="NodeHasMemory"/>, but leaves the memory for small work to other connections.</summary>
    public bool NodeHasMemoryForFurther(long bytes) => NodeHasMemory(bytes) && bytes <= account.UnreservedBytes;

    /// <summary>Adds to the account, or subtracts from it.</summary>
    /// <param name="use">The use.</param>
    /// <param name="bytes">The change.</param>
    /// <param name="longBytes">The change of the memory of long answers, which is part of the use.</param>
    public void Add(MemoryUse use, long bytes, long longBytes)
    {
        account.Add(use, bytes);
        _longBytes += longBytes;
        if (bytes > 0)
            evictor?.Schedule();
    }

    /// <summary>Decides whether a long answer may grow. One alone may take all that the node can spare.</summary>
    /// <param name="answer">The answer.</param>
    /// <param name="to">Its memory from now on.</param>
    /// <param name="growth">The memory that the account does not have yet.</param>
    public EtcdException? RefusalOfLong(Reservation answer, long to, long growth)
    {
        var others = _longBytes - answer.LongBytes;
        if (to > answer.LongBytes && others > 0 && to > limits.MaxRangeMemoryBytes - others)
            return Refuse();
        if (growth <= 0 || growth <= account.FreeBytesForWork(isSmall: false))
            return null;
        var isAlone = account.BytesOf(MemoryUse.Answers) + growth <= to + MemoryAccount.SmallBytes;
        return isAlone ? RefuseSize(to) : Refuse();
    }

    /// <summary>Counts and words the refusal of an answer that may succeed later.</summary>
    public EtcdException Refuse()
    {
        refusals.Add(RefusalCause.AnswerMemory);
        return EtcdException.TooManyRequests();
    }

    /// <summary>
    /// A slow client keeps its responses, but a request frees its memory by itself. So responses leave twice as much of
    /// the memory for small work as they take of it.
    /// </summary>
    private bool FitsBesideSmallWork(long bytes) =>
        bytes + (2 * BytesTakenFromSmallWork) <= account.FreeBytesForWork(isSmall: true);

    private EtcdException RefuseSize(long bytes)
    {
        refusals.Add(RefusalCause.AnswerMemory);
        return EtcdException.Of(
            GrpcStatus.ResourceExhausted,
            $"this member has no memory for a response that takes more than {bytes} bytes of its heap; "
            + "read the range in pages, with a limit");
    }
}
