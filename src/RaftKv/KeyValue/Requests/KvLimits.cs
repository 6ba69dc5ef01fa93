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

    /// <summary>The longest key, in bytes. Default 1 KiB.</summary>
    public int MaxKeyBytes { get; init; } = 1024;

    /// <summary>The longest value in bytes. It also limits the result of an Append. Default 1 MiB.</summary>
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
    /// The quota: the most memory for keys, values and sessions, in bytes as in
    /// <see cref="KvStateMachine.MemoryBytes"/>. A write that needs more is rejected. Reads, deletes and all writes
    /// that make the store smaller still work. Default 0: no quota. Members need more memory than this, for the log and
    /// for a snapshot that replaces the state. The history counts only if <see cref="KvOptions.MaxHistoryBytes"/> is 0.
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

    /// <summary>The highest <see cref="MaxScanItems"/>. No server sends a longer page.</summary>
    internal const int HighestScanItems = 100_000;

    /// <summary>The highest <see cref="MaxTransactionOperations"/>.</summary>
    internal const int HighestTransactionOperations = 10_000;

    /// <summary>The most bytes that a request of the etcd API can write, and that its transaction can read.</summary>
    internal const int HighestEtcdBytes = 7 * 1024 * 1024;

    /// <summary>
    /// Whether a Transaction or DeleteRange runs as in etcd: all compares see the state before the outermost
    /// transaction, and a range may have any number of keys. Older releases cannot apply such a command.
    /// </summary>
    internal bool HasEtcdRules { get; init; }

    /// <summary>The longest time to live of a lease, as in etcd.</summary>
    internal static readonly TimeSpan LongestLease = TimeSpan.FromSeconds(9_000_000_000);

    /// <summary>Checks the options.</summary>
    /// <exception cref="ArgumentException">An option is out of range; the message names it.</exception>
    public void Validate()
    {
        Require(MaxKeyBytes, 1, 64 * 1024, nameof(MaxKeyBytes));
        Require(MaxValueBytes, 0, 64 * 1024 * 1024, nameof(MaxValueBytes));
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
        MaxKeyBytes = MaxKeyBytes == Default.MaxKeyBytes ? HighestEtcdBytes : MaxKeyBytes,
        MaxValueBytes = MaxValueBytes == Default.MaxValueBytes ? HighestEtcdBytes : MaxValueBytes,
        MaxTransactionBytes =
            MaxTransactionBytes == Default.MaxTransactionBytes ? HighestEtcdBytes : MaxTransactionBytes,
        MaxTransactionOperations = MaxTransactionOperations == Default.MaxTransactionOperations
            ? HighestTransactionOperations
            : MaxTransactionOperations,
        HasEtcdRules = hasEtcdRules,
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
    public string? Problem(KvCommand command)
    {
        if (Problem(command.Request) is { } problem)
            return problem;
        var first = command.FirstUnacknowledged.Value;
        var requestId = command.RequestId.Value;
        if (first == 0 || first > requestId)
            return $"the first unacknowledged request {first} is not between 1 and the request {requestId}";
        return requestId - first >= (ulong)MaxPendingPerSession
            ? $"request {requestId} is {requestId - first} ahead of the first unacknowledged one; "
              + $"the limit is {MaxPendingPerSession - 1}"
            : null;
    }

    /// <summary>Why a request must be rejected in any state; <see langword="null"/> if it is valid.</summary>
    public string? Problem(KvRequest request) => request.Operation switch
    {
        KvOperation.OpenSession or KvOperation.KeepAlive or KvOperation.CloseSession => null,
        KvOperation.Scan or KvOperation.Watch => ScanProblem(request.Range),
        KvOperation.DeleteRange => DeleteProblem(request.Range),
        KvOperation.Transaction => TransactionProblem(request.Transaction),
        KvOperation.Compact => request.Revision < 1 ? $"revision {request.Revision} is not positive" : null,
        KvOperation.GrantLease => LeaseProblem(request.Lease, min: 0)
            ?? (request.Time < TimeSpan.FromMilliseconds(1) || request.Time > LongestLease
                ? $"a lease of {request.Time} is not between 1 ms and {LongestLease.TotalSeconds} s"
                : null),
        KvOperation.KeepLease or KvOperation.RevokeLease => LeaseProblem(request.Lease, min: 1),
        KvOperation.ReadLeases => LeaseProblem(request.Lease, min: 0),
        KvOperation.Alarm => KvAlarm.Read(request.Value.Span) is null ? "the alarm is of an unknown kind" : null,
        KvOperation.CompareAndSwap => SimpleProblem(request) ?? ValueProblem(request.Expected?.Length ?? 0),
        >= KvOperation.Get and < KvOperation.CompareAndSwap => SimpleProblem(request),
        _ => $"operation {(byte)request.Operation} is unknown",
    };

    /// <summary>Why a value of this size is not allowed; <see langword="null"/> if it is.</summary>
    internal KvRefusal? TooLong(long valueBytes) => valueBytes > MaxValueBytes
        ? new KvRefusal(KvReason.ValueTooLong, (ulong)valueBytes, (ulong)MaxValueBytes)
        : null;

    private string? ValueProblem(long valueBytes) => TooLong(valueBytes)?.ToString();

    private string? SimpleProblem(KvRequest request)
    {
        if ((KeyProblem(request.Key) ?? OptionProblem(request)) is { } problem)
            return problem;
        return request.Operation is KvOperation.Get or KvOperation.Delete && !request.Value.IsEmpty
            ? $"a {request.Operation} has a value"
            : ValueProblem(request.Value.Length);
    }

    private static string? LeaseProblem(long id, long min) => id < min ? $"{id} is no id of a lease" : null;

    private static string? OptionProblem(KvRequest request) =>
        !request.HasOptions ? null
        : request.Operation is not (KvOperation.Put or KvOperation.Delete)
            || (request.Operation == KvOperation.Delete
                && (request.Lease != 0 || request.KeepValue || request.KeepLease))
        ? $"a {request.Operation} has an option of another operation"
        : request.KeepValue && !request.Value.IsEmpty ? "a Put that keeps the value has a value"
        : request.KeepLease && request.Lease != 0 ? "a Put that keeps the lease has a lease"
        : LeaseProblem(request.Lease, min: 0);

    private string? KeyProblem(KvKey key) => key.Length == 0 ? "the key is empty" : BoundProblem(key, "key");

    private string? ScanProblem(KvScan? range)
    {
        if (range is null)
            return "a Scan has no range";
        if (range.Limit < 0)
            return $"the limit of a Scan is {range.Limit}";
        if (range.Revision < 0)
            return $"the revision of a Scan is {range.Revision}";
        // The end of the range of one key is a byte longer than the key.
        if (range.Single is { } key && key.Length <= MaxKeyBytes)
            return null;
        return BoundProblem(range.Prefix, "prefix") ?? BoundProblem(range.From, "beginning")
            ?? BoundProblem(range.To ?? KvKey.Empty, "end");
    }

    private string? BoundProblem(KvKey bound, string name) =>
        bound.Length > MaxKeyBytes ? $"the {name} has {bound.Length} bytes; the limit is {MaxKeyBytes}" : null;

    private string? DeleteProblem(KvScan? range) =>
        range is { Limit: not 0 } or { HasOptions: true }
            ? "a DeleteRange has a limit or a revision"
            : ScanProblem(range);

    private string? TransactionProblem(KvTransaction? transaction)
    {
        if (transaction is null)
            return "a Transaction has no operations";
        if (KvTransaction.CountProblem(transaction.Count, MaxTransactionOperations) is { } many)
            return many;
        long bytes = 0;
        return PartsProblem(transaction, ref bytes, depth: 1) ?? (bytes > MaxTransactionBytes
            ? $"the transaction has {bytes} bytes; the limit is {MaxTransactionBytes}"
            : null);
    }

    private string? PartsProblem(KvTransaction transaction, ref long bytes, int depth)
    {
        if (depth > KvTransaction.MaxDepth)
            return $"transactions are nested more than {KvTransaction.MaxDepth} deep";
        foreach (var compare in transaction.Compares)
        {
            if ((CompareProblem(compare) ?? ValueProblem(compare.Expected?.Length ?? 0)) is { } problem)
                return problem;
            bytes += compare.Key.Length + (compare.Expected?.Length ?? 0);
        }

        foreach (var operation in transaction.Then.Concat(transaction.Else))
        {
            if (!operation.CanBePart)
                return $"a {operation.Operation} is part of a transaction";
            if ((operation.Transaction is { } nested
                ? PartsProblem(nested, ref bytes, depth + 1)
                : Problem(operation)) is { } problem)
                return problem;
            bytes += operation.Key.Length + operation.Value.Length;
        }

        return null;
    }

    private string? CompareProblem(KvCompare compare) =>
        !Enum.IsDefined(compare.Target) || !Enum.IsDefined(compare.Relation) ? "a compare is of an unknown kind"
        : compare.Range is null ? KeyProblem(compare.Key)
        : compare.Range.HasOptions || compare.Range.Limit != 0 ? "the range of a compare has a limit or a revision"
        : ScanProblem(compare.Range);

    private static void Require(int value, int min, int max, string name)
    {
        if (value < min || value > max)
            throw new ArgumentException($"KvLimits.{name} is {value}; it must be from {min} to {max}.", name);
    }
}
