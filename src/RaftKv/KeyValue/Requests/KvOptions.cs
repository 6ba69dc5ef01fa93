using RaftKv.Consensus;
using RaftKv.Scheduling;

namespace RaftKv.KeyValue;

/// <summary>
/// The data structure for a node's keys. Each node may have another one, because it affects speed and memory only.
/// </summary>
public enum KvStoreKind
{
    /// <summary>
    /// A hash map that also keeps the keys in order. It has the fastest look-ups and needs the least memory.
    /// </summary>
    HashMap,

    /// <summary>A skip list: look-ups in O(log n).</summary>
    SkipList,
}

/// <summary>Options of the key-value state machine.</summary>
public sealed record KvOptions
{
    private readonly long? _maxHistoryBytes;

    /// <summary>The data structure for keys. Default <see cref="KvStoreKind.HashMap"/>.</summary>
    public KvStoreKind Store { get; init; }

    /// <summary>Limits for clients.</summary>
    public KvLimits Limits { get; init; } = new();

    /// <summary>
    /// The most bytes of history: old values with their keys. When there are more, the leader forgets the oldest
    /// quarter, so that revisions before it can no longer be read. Default: 64 MiB, but all stores of a process share
    /// at most a tenth of its heap. 0: as in etcd, the history counts towards <see cref="KvLimits.MaxStoreBytes"/>
    /// instead. Beyond that quota the leader raises the alarm NOSPACE, which only the etcd API can disarm.
    /// </summary>
    public long MaxHistoryBytes
    {
        get => _maxHistoryBytes ?? (64 * 1024 * 1024);
        init => _maxHistoryBytes = value;
    }

    /// <summary>Whether the program has set <see cref="MaxHistoryBytes"/>.</summary>
    internal bool HasMaxHistoryBytes => _maxHistoryBytes is not null;

    /// <summary>The leader forgets history that is older than this. Default zero: age does not matter.</summary>
    public TimeSpan KeepHistoryFor { get; init; }

    /// <summary>
    /// The number of revisions that the leader keeps when it compacts, every 5 minutes. Default 0: their number does
    /// not matter.
    /// </summary>
    public long KeepRevisions { get; init; }

    /// <summary>
    /// How often the leader compares the states of the members. If they differ, it raises the alarm CORRUPT, and the
    /// store refuses all changes until the etcd API disarms it. Default zero: never.
    /// </summary>
    public TimeSpan CompareStatesEvery { get; init; }

    /// <summary>The time between two compactions for <see cref="KeepRevisions"/>, as in etcd.</summary>
    internal TimeSpan KeepRevisionsInterval { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>
    /// The memory for values and history, for stores that are larger than the memory. Give the same object to all
    /// stores of a node. <see langword="null"/>: everything stays in memory.
    /// </summary>
    public ValueMemory? ValueMemory { get; init; }

    /// <summary>The account of the node; <see langword="null"/>: the memory has no limit.</summary>
    internal MemoryAccount? Memory { get; init; }

    /// <summary>The budget of the node's turns; <see langword="null"/>: the store has no loop.</summary>
    internal TurnBudget? Turns { get; init; }

    /// <summary>The user's class that the store hosts; <see langword="null"/>: none.</summary>
    internal IHostedClass? Class { get; init; }

    internal ClassServing ClassServing { get; init; } = new();

    /// <summary>Whether a server uses the state. Only a tool may hold the state of a class that it lacks.</summary>
    internal bool IsServed { get; init; }

    /// <summary>
    /// Whether the server drops its state before it restores the leader's snapshot, which leaves more memory for keys.
    /// A program that embeds a server may read the state at any time, so it keeps both.
    /// </summary>
    internal bool HoldsOneState { get; init; }

    internal Sizes Sizes { get; init; } = Sizes.Default;

    /// <summary>Checks the options.</summary>
    /// <exception cref="ArgumentException">An option is out of range; the message names it.</exception>
    public void Validate()
    {
        if (!Enum.IsDefined(Store))
            throw new ArgumentException($"KvOptions.Store is {Store}, which is not a known store.", nameof(Store));
        RequireNotNegative(MaxHistoryBytes, nameof(MaxHistoryBytes));
        RequireNotNegative(KeepHistoryFor, nameof(KeepHistoryFor));
        RequireNotNegative(KeepRevisions, nameof(KeepRevisions));
        RequireNotNegative(CompareStatesEvery, nameof(CompareStatesEvery));
        Limits.Validate();
        Sizes.Validate();
    }

    private static void RequireNotNegative<T>(T value, string name)
        where T : struct, IComparable<T>
    {
        if (value.CompareTo(default) < 0)
            throw new ArgumentException($"KvOptions.{name} is {value}; it must not be negative.", name);
    }
}
