namespace RaftKv.KeyValue;

/// <summary>
/// The traits of an operation, for the codecs, checks, queues and gates. Every member is required, so a new operation
/// decides each of them. <see cref="OperationTable"/> has the values.
/// </summary>
internal sealed class OperationTraits
{
    /// <summary>
    /// The first protocol version whose servers know the operation; 0 if all supported ones do. The leader keeps it
    /// out of the log until all members have that version.
    /// </summary>
    public int Since { get; init; }

    /// <summary>Whether only a store with history can run the operation.</summary>
    public required bool NeedsHistory { get; init; }

    public required OperationSender Sender { get; init; }

    public required OperationFields Fields { get; init; }

    public required OperationOptions Options { get; init; }

    /// <summary>Whether the operation may change the state. A transaction does so only through its parts.</summary>
    public required bool Writes { get; init; }

    /// <summary>Whether the result may have stored values, also without ReturnPrevious.</summary>
    public required bool ReturnsValues { get; init; }

    /// <summary>Whether the operation can be part of a transaction.</summary>
    public required bool CanBePart { get; init; }

    public required OperationCost Cost { get; init; }

    public required OperationLimits Limits { get; init; }

    public required OperationLane Lane { get; init; }

    public required OperationPermission Permission { get; init; }

    /// <summary>Whether the request names one key of the store.</summary>
    public bool HasKey => Fields is OperationFields.Key or OperationFields.KeyAndValue or OperationFields.Swap;

    /// <summary>Whether the request names a range of keys.</summary>
    public bool HasRange => Fields is OperationFields.Range or OperationFields.Watch;

    /// <summary>
    /// Whether the request may put a key on its lease, renew it or revoke it. The user then needs the permission for
    /// the lease's keys.
    /// </summary>
    public bool ChangesLease => Options == OperationOptions.All || (Fields == OperationFields.Lease && Writes);
}

/// <summary>The origin of an operation's requests.</summary>
internal enum OperationSender
{
    /// <summary>A program, through its Clerk.</summary>
    Program,

    /// <summary>The Clerk itself, for its session.</summary>
    Clerk,

    /// <summary>The etcd API of a member.</summary>
    Member,

    /// <summary>The leader. No message may have the operation.</summary>
    Leader,
}

/// <summary>The fields of a <see cref="KvRequest"/> that an operation uses. They decide its encodings.</summary>
internal enum OperationFields
{
    /// <summary>The number is no operation.</summary>
    Unknown,
    None,
    Key,
    KeyAndValue,

    /// <summary>A key, an expected value and a value.</summary>
    Swap,
    Range,

    /// <summary>A range, a revision and a time. The log has no encoding for them.</summary>
    Watch,
    Transaction,
    Revision,
    Lease,
    LeaseAndTime,

    /// <summary>A <see cref="KvAlarm"/> as the value.</summary>
    Alarm,

    /// <summary>A class's method as the key, and its arguments as the value.</summary>
    Method,
}

/// <summary>Which of Lease, KeepValue, KeepLease and ReturnPrevious an operation takes as options.</summary>
internal enum OperationOptions
{
    /// <summary>The log leaves them out. An operation on a key must not ignore them.</summary>
    Ignored,

    /// <summary>None. A request with a key is rejected if it has one.</summary>
    None,
    ReturnPrevious,
    All,
}

/// <summary>The space that the leader expects an operation to need. A full store refuses all that need some.</summary>
internal enum OperationCost
{
    None,

    /// <summary>A key with the request's value, which replaces the old one.</summary>
    Value,

    /// <summary>Like <see cref="Value"/>, but the old value may stay, or grow.</summary>
    Growth,
    Lease,
    OfParts,
}

/// <summary>The leader's limits that the log stores with a command. A replica applies no others.</summary>
internal enum OperationLimits
{
    None,

    /// <summary>MaxScanItems and MaxScanBytes.</summary>
    Page,

    /// <summary>MaxStoreBytes.</summary>
    Quota,

    /// <summary>MaxStoreBytes and MaxValueBytes, for an operation that computes a value.</summary>
    QuotaAndValue,

    /// <summary>MaxStoreBytes, MaxValueBytes and MaxTransactionBytes.</summary>
    Transaction,

    /// <summary>MaxSessions and SessionTimeout.</summary>
    Sessions,
}

/// <summary>How the requests of an operation wait during a backlog.</summary>
internal enum OperationLane
{
    /// <summary>They never wait before the log.</summary>
    Direct,

    /// <summary>Like <see cref="Direct"/>. They take or free locks, so they also pass a Clerk's queue.</summary>
    Locks,

    /// <summary>Like <see cref="Direct"/>. A lease or a session may end while they wait in a Clerk.</summary>
    Urgent,

    /// <summary>They store a value, and wait in the <see cref="WriteLane"/> of their size.</summary>
    BySize,
    OfParts,
}

/// <summary>The permission that a user needs for the key or the range of a request.</summary>
internal enum OperationPermission
{
    /// <summary>The request names no key. The keys of its leases are checked separately.</summary>
    None,
    Read,

    /// <summary>With ReturnPrevious, the user must also be allowed to read.</summary>
    Write,

    /// <summary>The result of the write reveals something about the old value.</summary>
    ReadAndWrite,
    Root,
    OfParts,

    /// <summary>No user's permissions cover the operation.</summary>
    Denied,
}
