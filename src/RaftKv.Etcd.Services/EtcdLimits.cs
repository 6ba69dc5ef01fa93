namespace RaftKv.Etcd;

/// <summary>
/// The limits of <see cref="EtcdServices"/>. Each count may be as low as 1. The pages of a range have the size that the
/// store's <see cref="KeyValue.KvLimits"/> give them.
/// </summary>
internal sealed record EtcdLimits
{
    /// <summary>The default limits.</summary>
    public static EtcdLimits Default { get; } = new();

    /// <summary>
    /// Whether the member was started with etcd's flags. Then it refuses all that a member of etcd refuses. With
    /// <c>serve</c>, a learner serves every call, and the status and the list of members need no login.
    /// </summary>
    public bool HasEtcdFlags { get; init; }

    /// <summary>How long a token outlives its login and its last use.</summary>
    public TimeSpan TokenTtl { get; init; } = TimeSpan.FromHours(1);

    /// <summary>Whether a token ends <see cref="TokenTtl"/> after its login, however it is used.</summary>
    public bool TokensHaveFixedLife { get; init; }

    /// <summary>The longest request, and the size of a fragment of a watch.</summary>
    public int MaxRequestBytes { get; init; } = 3 * 512 * 1024;

    /// <summary>The most compares of a transaction, and the most operations in each of its branches.</summary>
    public int MaxTransactionOperations { get; init; } = 128;

    /// <summary>The most memory for the responses of large ranges. One range alone may exceed it.</summary>
    public long MaxRangeMemoryBytes { get; init; } = long.MaxValue;

    /// <summary>The most memory for unsent answers of up to a page; 0: the share of the node's account.</summary>
    public long MaxAnswerMemoryBytes { get; init; }

    /// <summary>An answer or event up to this size never waits for room. The memory of its call covers it.</summary>
    public int SmallAnswerBytes { get; init; } = 4096;

    /// <summary>Whether a caller without a token is the user that its certificate names.</summary>
    public bool CertificatesLogIn { get; init; }

    /// <summary>The most requests of a stream of watches that wait for their answers.</summary>
    public int WaitingWatchRequests { get; init; } = 200;

    /// <summary>The renewals in progress that all streams share, if the memory allows so many.</summary>
    public int RenewalsAtATime { get; init; } = 8192;

    /// <summary>The longest wait of a renewal for others, see <see cref="Services.RenewalPatience"/>.</summary>
    public TimeSpan RenewalPatience { get; init; } = TimeSpan.FromMilliseconds(50);

    /// <summary>Renewals wait only while so many arrive in four times that patience.</summary>
    public int ManyRenewals { get; init; } = 8;

    /// <summary>The size of a page in a snapshot: a power of 2, and at least 512.</summary>
    public int SnapshotPageBytes { get; init; } = 4096;

    /// <summary>How long a client that wants to know the progress of a watch waits for a sign of life.</summary>
    public TimeSpan ProgressInterval { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How long a request waits for the cluster. Patroni demotes a database if a member takes longer than the default
    /// to say that it has no leader.
    /// </summary>
    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The limits with which a request outlasts an election.</summary>
    public EtcdLimits AllowingFor(TimeSpan electionTimeout) =>
        3 * electionTimeout > RequestTimeout ? this with { RequestTimeout = 3 * electionTimeout } : this;
}
