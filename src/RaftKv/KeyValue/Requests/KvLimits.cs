namespace RaftKv.KeyValue;

/// <summary>
/// Limits for clients. The leader's limits apply to writes: a command contains those that affect its result (see
/// <see cref="KvCommand.Limits"/>), so nodes may have different ones. A read uses the limits of the node that answers
/// it.
/// </summary>
public sealed record KvLimits
{
    internal static readonly TimeSpan LongestSessionTimeout = TimeSpan.FromDays(30);

    /// <summary>The default limits.</summary>
    public static KvLimits Default { get; } = new();

    /// <summary>The longest key that a client can write, in bytes. Default 1 KiB.</summary>
    public int MaxKeyBytes { get; init; } = 1024;

    /// <summary>The longest value that a client can write, in bytes, also by an Append. Default 1 MiB.</summary>
    public int MaxValueBytes { get; init; } = 1024 * 1024;

    /// <summary>The most items in the result of a Scan. Default 1,000.</summary>
    public int MaxScanItems { get; init; } = 1_000;

    /// <summary>
    /// The most bytes of keys and values in the result of a Scan, unless its first item is larger. Default 1 MiB.
    /// </summary>
    public int MaxScanBytes { get; init; } = 1024 * 1024;

    /// <summary>The most compares and operations of a Transaction, in both lists together. Default 128.</summary>
    public int MaxTransactionOperations { get; init; } = 128;

    /// <summary>
    /// The most bytes of keys and values in a Transaction, and of values that its Gets read. Default 1 MiB.
    /// </summary>
    public int MaxTransactionBytes { get; init; } = 1024 * 1024;

    /// <summary>
    /// The quota: the largest size of keys, values, leases and sessions, in bytes as in
    /// <see cref="KvStateMachine.MemoryBytes"/>. A write that needs more is rejected. Reads, deletes and all writes
    /// that make the store smaller still work. Default 0: no quota. It counts values on the disk, too, but not the log.
    /// A server that your program starts also needs memory for a second store while it restores a snapshot. The history
    /// counts only if <see cref="KvOptions.MaxHistoryBytes"/> is 0.
    /// </summary>
    public long MaxStoreBytes { get; init; }

    /// <summary>
    /// The most client sessions. Beyond it, a new client replaces the session that was idle for longest. If all
    /// sessions were used in the last 10 s, or in half of <see cref="SessionTimeout"/> if that is shorter, the new
    /// client must wait. Default 10,000.
    /// </summary>
    public int MaxSessions { get; init; } = 10_000;

    /// <summary>
    /// How long a session may be idle before it ends, in the time of the log (see <see cref="KvCommand.TimeMs"/>).
    /// Default 10 min; whole milliseconds.
    /// </summary>
    public TimeSpan SessionTimeout { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>
    /// The most requests of a client from the first unacknowledged one to the newest. Their results are remembered.
    /// Default 1,024. If failed swaps and transactions of a session have found 16 MiB of values, its further swaps and
    /// transactions are rejected until the client acknowledges some.
    /// </summary>
    public int MaxPendingPerSession { get; init; } = 1024;

    /// <summary>The highest <see cref="MaxValueBytes"/>.</summary>
    internal const int HighestValueBytes = 64 * 1024 * 1024;

    /// <summary>The highest <see cref="MaxScanItems"/>. No server sends a longer page.</summary>
    internal const int HighestScanItems = 100_000;

    /// <summary>The highest <see cref="MaxTransactionOperations"/>.</summary>
    internal const int HighestTransactionOperations = 10_000;

    /// <summary>The most parts of a transaction of the etcd API: its compares, and two branches.</summary>
    internal const int HighestEtcdOperations = 3 * HighestTransactionOperations;

    /// <summary>The most bytes that a request of the etcd API can write.</summary>
    internal const int HighestEtcdBytes = 10 * 1024 * 1024;

    /// <summary>The most <see cref="KvRequest.FurtherLeases"/>. All members must agree.</summary>
    internal const int HighestFurtherLeases = 255;

    /// <summary>The limit that marks a paged result in a command. All members must agree.</summary>
    private const int PagedResultBytes = 7 * 1024 * 1024;

    /// <summary>Whether these are the limits of <see cref="ForEtcd"/>. A command does not contain this.</summary>
    internal bool AreOfEtcd { get; init; }

    /// <summary>The most bytes of keys and values in the request of a Transaction.</summary>
    internal int MaxTransactionRequestBytes =>
        AreOfEtcd && MaxTransactionBytes == PagedResultBytes ? HighestEtcdBytes : MaxTransactionBytes;

    /// <summary>
    /// Whether a Transaction or DeleteRange runs as in etcd: all compares see the state before the outermost
    /// transaction, and a range may have any number of keys. Such a command has version 6 or later.
    /// </summary>
    internal bool HasEtcdRules { get; init; }

    /// <inheritdoc cref="CommandParts.HidesOwnWrites"/>
    internal bool HidesOwnWrites { get; init; }

    /// <summary>
    /// Whether a result ends when it is full, and its caller reads the rest from its own replica. Commands of version 6
    /// have no field for this: they say it by etcd's rules with etcd's limit.
    /// </summary>
    internal bool HasPagedResults => HasEtcdRules && MaxTransactionBytes == PagedResultBytes;

    /// <summary>The longest time to live of a lease, as in etcd.</summary>
    internal static readonly TimeSpan LongestLease = TimeSpan.FromSeconds(9_000_000_000);

    /// <summary>Checks the options.</summary>
    /// <exception cref="ArgumentException">An option is out of range; the message names it.</exception>
    public void Validate()
    {
        Require(MaxKeyBytes, 1, 64 * 1024, nameof(MaxKeyBytes));
        Require(MaxValueBytes, 0, HighestValueBytes, nameof(MaxValueBytes));
        Require(MaxScanItems, 1, HighestScanItems, nameof(MaxScanItems));
        Require(MaxScanBytes, 1, 64 * 1024 * 1024, nameof(MaxScanBytes));
        Require(MaxTransactionOperations, 1, HighestTransactionOperations, nameof(MaxTransactionOperations));
        Require(MaxTransactionBytes, 1, 64 * 1024 * 1024, nameof(MaxTransactionBytes));
        if (MaxStoreBytes < 0)
            throw new ArgumentException(
                $"KvLimits.MaxStoreBytes is {MaxStoreBytes}; it must not be negative.", nameof(MaxStoreBytes));
        Require(MaxSessions, 1, 10_000_000, nameof(MaxSessions));
        if (SessionTimeout < TimeSpan.FromMilliseconds(1) || SessionTimeout > LongestSessionTimeout)
            throw new ArgumentException(
                $"KvLimits.SessionTimeout is {SessionTimeout}; it must be from 1 ms to 30 days.",
                nameof(SessionTimeout));
        Require(MaxPendingPerSession, 1, 1024 * 1024, nameof(MaxPendingPerSession));
    }

    /// <summary>
    /// The limits for requests of the etcd API, which checks etcd's limits itself. Limits that differ from their
    /// default still apply.
    /// </summary>
    internal KvLimits ForEtcd(bool hasEtcdRules) => this with
    {
        MaxKeyBytes = OperatorsLimitOr(HighestEtcdBytes, MaxKeyBytes, Default.MaxKeyBytes),
        MaxValueBytes = OperatorsLimitOr(HighestEtcdBytes, MaxValueBytes, Default.MaxValueBytes),
        MaxTransactionBytes = OperatorsLimitOr(PagedResultBytes, MaxTransactionBytes, Default.MaxTransactionBytes),
        MaxTransactionOperations = OperatorsLimitOr(
            HighestEtcdOperations, MaxTransactionOperations, Default.MaxTransactionOperations),
        HasEtcdRules = hasEtcdRules,
        AreOfEtcd = true,
    };

    /// <summary>The most bytes of keys and values in one command or its response.</summary>
    internal int LargestBytes =>
        Math.Max(MaxKeyBytes + (2 * MaxValueBytes), Math.Max(MaxScanBytes, MaxTransactionBytes));

    /// <summary>The most keys and values in one command or its response.</summary>
    internal int LargestCount => Math.Max(MaxScanItems, 2 * MaxTransactionOperations);

    /// <summary>
    /// Why a command must be rejected in any state; <see langword="null"/> if it is valid. The leader checks this
    /// before it proposes the command. Replicas apply the log without this check.
    /// </summary>
    public string? Problem(KvCommand command) => Check.Of(command)?.Text;

    /// <summary>Why a request must be rejected in any state; <see langword="null"/> if it is valid.</summary>
    public string? Problem(KvRequest request) => Check.Of(request)?.Text;

    /// <summary>Checks requests against these limits.</summary>
    internal RequestCheck Check => new(this);

    /// <summary>Why a value of this size is not allowed; <see langword="null"/> if it is.</summary>
    internal KvRefusal? TooLong(long valueBytes) => valueBytes > MaxValueBytes
        ? new KvRefusal(KvReason.ValueTooLong, (ulong)valueBytes, (ulong)MaxValueBytes)
        : null;

    /// <summary>Chooses a limit for etcd's clients: the operator's if one is set, and etcd's otherwise.</summary>
    private static int OperatorsLimitOr(int etcdLimit, int limit, int unsetLimit) =>
        limit == unsetLimit ? etcdLimit : limit;

    private static void Require(int value, int min, int max, string name)
    {
        if (value < min || value > max)
            throw new ArgumentException($"KvLimits.{name} is {value}; it must be from {min} to {max}.", name);
    }
}
