namespace RaftKv.Scheduling;

/// <summary>
/// Divides the heap of a node. It has every fraction of the limit, and no state. So a leader can also compute the
/// shares of another member from the limit which that member reports.
/// </summary>
/// <remarks>
/// The shares add up to more than the limit, because few uses are at their peak together. As the heap fills, long
/// values move to the disk first. Then large work for clients is refused, and small work last. The rest is for the
/// runtime and for garbage. <c>MemoryPolicyTests</c> states what must hold between these figures.
/// </remarks>
/// <param name="LimitBytes">The memory for the process's heap; 0: no limit.</param>
internal readonly record struct MemoryPolicy(long LimitBytes)
{
    /// <summary>The default quota of <c>serve</c>. A quota counts more for a key than the heap needs.</summary>
    public long DefaultQuotaBytes => LimitBytes / 4 * 3;

    /// <summary>The most bytes of <see cref="MemoryUse.Keys"/> and <see cref="MemoryUse.History"/> together.</summary>
    public long StoreBytes => Percent(60);

    /// <summary>The same for a node that may hold two states, such as the host of a class.</summary>
    public long SmallStoreBytes => Percent(35);

    /// <summary>The largest class that keeps a second instance, see <c>ClassShadow</c>.</summary>
    public long ShadowedClassBytes => Percent(25);

    /// <summary>The most memory for the commands that such an instance has not repeated yet.</summary>
    public long ShadowBacklogBytes => Percent(5);

    /// <summary>
    /// The part of the store's share for a history that the leader compacts by itself. It is always kept free, so that
    /// the memory for keys does not depend on the time since the last compaction.
    /// </summary>
    public long HistoryIndexBytes => LimitBytes / 20;

    /// <summary>
    /// How far the store may exceed its share with the compacted records of slow readers, and the results that sessions
    /// remember. Both pass, and no operator can free them, so they must not raise an alarm at once.
    /// </summary>
    public long OverdraftBytes => LimitBytes / 10;

    /// <summary>The part of the overdraft for results. The other half stays for each session's oldest write.</summary>
    public long ResultOverdraftBytes => OverdraftBytes / 2;

    /// <summary>The most compacted history that stays in memory for one slow reader.</summary>
    public long BacklogBytes => Percent(10);

    /// <summary>The most memory for values that should leave it, while the disk is full or slow.</summary>
    public long UnwrittenValueBytes => Percent(10);

    /// <summary>The total of all uses beyond which values leave the memory, and the log is kept short.</summary>
    public long AmpleBytes => Percent(45);

    /// <summary>The total of all uses below which the eviction of values may lag behind allocations.</summary>
    public long WhileEvictingBytes => Percent(55);

    /// <summary>The most memory for the etcd API's answers of up to a page, until their clients take them.</summary>
    public long UnsentAnswerBytes => Percent(40);

    /// <summary>The memory for the web server's streams of short calls, beyond which further calls wait.</summary>
    public long StreamBytes => Percent(12);

    /// <summary>The most memory for long requests of the etcd API that are still arriving.</summary>
    public long UploadBytes => Percent(20);

    /// <summary>The most memory for the first bytes of those that wait for room.</summary>
    public long WaitingUploadBytes => Percent(5);

    /// <summary>The memory for renewals in progress, beyond which each stream gets only its equal part.</summary>
    public long RenewalBytes => Percent(3);

    /// <summary>How far a store or a class may still grow when others have taken the memory.</summary>
    public long SteadyBytes => Percent(1);

    /// <summary>A state outgrows a voter only if a majority has this much more memory for it.</summary>
    public long SpareBytes => Percent(10);

    /// <summary>Returns the memory for all logs in a user's process.</summary>
    /// <param name="foreignBytes">See <see cref="MemoryBudget.ForeignBytes"/>.</param>
    public long SharedLogBytes(long foreignBytes) => Beside(foreignBytes, ShareOf(MemoryUse.Log));

    /// <summary>Returns the memory for the histories of all stores in a user's process.</summary>
    /// <param name="foreignBytes">See <see cref="MemoryBudget.ForeignBytes"/>.</param>
    public long SharedHistoryBytes(long foreignBytes) => Beside(foreignBytes, Percent(10));

    /// <summary>Returns the memory that the application leaves to all classes and stores in its process.</summary>
    /// <param name="foreignBytes">See <see cref="MemoryBudget.ForeignBytes"/>.</param>
    /// <param name="classBytes">
    /// The size of all classes. Each loads its snapshots as a test, perhaps all at once, which takes about two thirds
    /// of that again.
    /// </param>
    public long SharedStateBytes(long foreignBytes, long classBytes) =>
        Math.Min(StoreBytes, Percent(85) - foreignBytes - (classBytes / 3 * 2));

    /// <summary>Returns the size at which one store or class fills the heap of a user's process.</summary>
    /// <param name="foreignBytes">See <see cref="MemoryBudget.ForeignBytes"/>.</param>
    /// <param name="otherBytes">The memory of the other classes and stores.</param>
    /// <param name="otherClassBytes">The part of it that is of classes.</param>
    /// <param name="isClass">Whether it is a class, which loads its snapshots as a test.</param>
    public long CeilingBytes(long foreignBytes, long otherBytes, long otherClassBytes, bool isClass) =>
        (Percent(85) - foreignBytes - otherBytes - (otherClassBytes / 3 * 2)) / 5 * (isClass ? 3 : 5);

    /// <summary>Returns the most memory for a use.</summary>
    public long ShareOf(MemoryUse use) => Percent(use switch
    {
        MemoryUse.Log => 15,
        MemoryUse.Requests or MemoryUse.Watches => 25,
        MemoryUse.Connections or MemoryUse.Events => 10,
        _ => 100,
    });

    /// <summary>Returns the part of a use's share that large work may fill. The rest stays for small work.</summary>
    public long LargeShareOf(MemoryUse use) => ShareOf(use) / 4 * 3;

    /// <summary>Returns the total of all uses but values beyond which large work is refused.</summary>
    /// <param name="storeBytes">The present memory of keys and history.</param>
    public long LargeWorkLimit(long storeBytes) => Percent(65) + ExcessOf(storeBytes);

    /// <summary>
    /// Returns the same total for small work. It ignores the first 5 % of a large store's excess. Otherwise small work
    /// in a full store would make the heap count as full, which holds back the cluster's writes.
    /// </summary>
    /// <param name="storeBytes">The present memory of keys and history.</param>
    public long SmallWorkLimit(long storeBytes) => Percent(75) + Math.Max(0, ExcessOf(storeBytes) - Percent(5));

    /// <summary>Returns the memory for long values: what the other uses leave of 45 %, but at least 2 %.</summary>
    /// <param name="otherBytes">The present memory of all other uses.</param>
    public long ValueBytes(long otherBytes) => Math.Max(Percent(2), AmpleBytes - otherBytes);

    /// <summary>Divides the log's share between the groups of a node, and each part between its uses.</summary>
    /// <returns>The limits of one group's log, of its uncommitted entries, and of those before its snapshot.</returns>
    public (long LogBytes, long UncommittedBytes, long TrailingBytes) LogOf(int groups)
    {
        var logBytes = ShareOf(MemoryUse.Log) / Math.Max(1, groups);
        return (logBytes, logBytes / 4, logBytes / 8);
    }

    /// <summary>
    /// Whether the real heap counts as full: from 85 % on, because the garbage collector needs the rest, and until it
    /// is below 80 % again.
    /// </summary>
    public bool IsHeapFull(long liveBytes, bool wasFull) => 100 * liveBytes >= LimitBytes * (wasFull ? 80 : 85);

    /// <summary>
    /// Returns by how much a store exceeds 50 %, up to 20 %. The limits of work rise by that. Otherwise a full store
    /// and its log would leave nothing for the lists, backups and deletions that it needs.
    /// </summary>
    private long ExcessOf(long storeBytes) => Math.Clamp(storeBytes - Percent(50), 0, Percent(20));

    /// <summary>
    /// Shrinks a share as the application's own objects grow from 30 to 90 % of the heap, down to a fifteenth.
    /// </summary>
    private long Beside(long foreignBytes, long shareBytes) =>
        (long)(shareBytes * Math.Clamp((double)(Percent(90) - foreignBytes) / Percent(60), 1.0 / 15, 1));

    private long Percent(int percent) => LimitBytes == 0 ? long.MaxValue : LimitBytes * percent / 100;
}
