using RaftKv.Consensus;

namespace RaftKv.Scheduling;

/// <summary>
/// Limits the work of all stores in one turn of a node's loop, because heartbeats and other callers wait for the turn
/// to end. Work runs in slices, and each kind has a share that no other kind can use up. Raft itself never waits.
/// </summary>
/// <remarks>
/// Work waits for its <see cref="TurnShare"/>, and then runs one slice. The collections count that work with a
/// <see cref="WorkMeter"/>. Waiting connections take turns in a <see cref="FairQueue{T}"/>.
/// </remarks>
internal sealed class TurnBudget
{
    private const int Shares = 4;

    // The total at which the running slice is over.
    private long _sliceEnd = long.MaxValue;

    /// <param name="sizes">Has the work of a slice.</param>
    /// <param name="postTurn">Runs an action in the next turn; <see langword="null"/> without a loop.</param>
    public TurnBudget(Sizes sizes, Action<Action>? postTurn = null)
    {
        SliceWork = sizes.SliceWork;
        postTurn ??= static renew => renew();
        Applying = new TurnShare(this, postTurn);
        Reads = new TurnShare(this, postTurn);
        LongReads = new TurnShare(this, postTurn);
        Watches = new TurnShare(this, postTurn);
    }

    /// <summary>
    /// Tells the turns apart. Without it, the work of short turns adds up, and now and then splits a small batch.
    /// </summary>
    public Func<long> TurnNumber { get; init; } = static () => 0;

    /// <summary>The share of commands, and of freeing compacted history.</summary>
    public TurnShare Applying { get; }

    /// <summary>The share of each read's first slice, and of replies.</summary>
    public TurnShare Reads { get; }

    /// <summary>The share of the later slices of reads, and of snapshots.</summary>
    public TurnShare LongReads { get; }

    /// <summary>The share of watches.</summary>
    public TurnShare Watches { get; }

    /// <inheritdoc cref="Sizes.SliceWork"/>
    public int SliceWork { get; }

    /// <summary>The most work of a turn. A share that is nearly used up still begins a whole slice.</summary>
    public long TurnWork => 2L * Shares * SliceWork;

    /// <summary>All work so far, in the unit of <see cref="WorkMeter"/>, inside slices or not.</summary>
    public long Total { get; private set; }

    /// <summary>The part of <see cref="Total"/> that replies without memory have done beyond their share.</summary>
    public long HurriedWork { get; set; }

    /// <summary>Whether the running work must pause after its present step. Outside a slice, it never must.</summary>
    public bool IsSliceOver => Total >= _sliceEnd;

    public void Add(long work) => Total += work;

    /// <summary>Ends the running slice early, if there is one.</summary>
    public void EndSlice()
    {
        if (_sliceEnd != long.MaxValue)
            _sliceEnd = long.MinValue;
    }

    /// <summary>A stretch of work without an await. Disposing it charges its share.</summary>
    public readonly ref struct Slice
    {
        private readonly TurnBudget _budget;
        private readonly TurnShare _share;
        private readonly long _start;
        private readonly long _outerEnd;

        public Slice(TurnBudget budget, TurnShare share)
        {
            _budget = budget;
            _share = share;
            _start = budget.Total;
            _outerEnd = budget._sliceEnd;
            budget._sliceEnd = _start + budget.SliceWork;
        }

        public void Dispose()
        {
            _budget._sliceEnd = _outerEnd;
            _share.Spend(_budget.Total - _start);
        }
    }
}
