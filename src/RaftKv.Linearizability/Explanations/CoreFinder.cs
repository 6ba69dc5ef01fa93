using RaftKv.Linearizability.Models;
using RaftKv.Linearizability.Search;

namespace RaftKv.Linearizability.Explanations;

/// <summary>Operations that contradict each other.</summary>
/// <param name="Indexes">See <see cref="Explanation.Core"/>.</param>
/// <param name="IsMinimal">See <see cref="Explanation.IsMinimal"/>.</param>
/// <param name="Part">All operations of the illegal part, in the order of their calls.</param>
/// <param name="FailedWrite">A write that was reported as failed, and would explain the core.</param>
internal sealed record Core<TInput, TOutput>(
    int[] Indexes, bool IsMinimal, Operation<TInput, TOutput>[] Part, Operation<TInput, TOutput>? FailedWrite);

/// <summary>
/// Finds a core in an illegal prefix of a history. It starts with the evidence of the check, and removes operations as
/// long as the rest still contradict each other.
/// </summary>
internal sealed class CoreFinder<TState, TInput, TOutput>(
    IModel<TState, TInput, TOutput> model,
    Operation<TInput, TOutput>[] history,
    IllegalPrefix<TInput, TOutput> prefix,
    BudgetMeter meter)
    where TInput : notnull
{
    // The limit for one attempt to leave out operations. If it is reached, they stay in.
    private const long AttemptSteps = 1 << 17;

    // The limit for all attempts: about a second. Each operation in an attempt counts as one step.
    private const long SearchSteps = 1 << 21;
    private const int ShortestEnd = 8;

    // Larger cores are not shrunk in every possible way.
    private const int Many = 256;

    private readonly IKeyedModel<TState, TInput, TOutput>? _keyed = model.AsKeyed();
    private long _stepsLeft = SearchSteps;
    private bool _isMinimal = true;

    // The operations of the illegal part, in the order of their calls. Cores are lists of indexes into this array.
    // They have their later answers, too: a write that is known to have failed explains nothing.
    private readonly Operation<TInput, TOutput>[] _operations =
        Array.ConvertAll(prefix.Refuted.Part.Source, operation => history[prefix.Source[operation]]);

    private Refutation Refuted => prefix.Refuted;

    public Core<TInput, TOutput> Find()
    {
        var core = FirstCore();

        // Failed attempts before this one do not count, because the core is known.
        _isMinimal = true;
        core = Shrink(core);
        core.Sort();
        Operation<TInput, TOutput>[] operations = [.. core.Select(operation => _operations[operation])];
        return new(
            [.. core.Select(operation => prefix.Source[Refuted.Part.Source[operation]])],
            _isMinimal,
            _operations,
            FailedWriteBehind(core, operations));
    }

    /// <summary>A write that was reported as failed, and with which the core is no contradiction.</summary>
    private Operation<TInput, TOutput>? FailedWriteBehind(List<int> core, Operation<TInput, TOutput>[] operations)
    {
        foreach (var write in FailedWrites.SeenBy(model, operations))
        {
            var verdict = Checker.DecideAgain(model, [.. Relaxed(core), write], meter.Share(AttemptSteps));
            if (verdict == Verdict.Linearizable)
                return write;
        }

        return null;
    }

    /// <summary>
    /// A core that may be larger than necessary: a stale read, the evidence of the check, or the last operations before
    /// the event that no order explains.
    /// </summary>
    private List<int> FirstCore()
    {
        if (_keyed is not null && StaleRead.Find(_keyed, prefix.Operations, Refuted.Part) is { } stale)
            return stale;
        var last = Array.IndexOf(Refuted.Part.Source, prefix.Last);
        if (last >= 0 && MissedAppend.Acknowledged(model, _operations, last) is { } append && IsCore([append, last]))
            return [append, last];
        var core = Answered(Refuted.Evidence);
        for (var size = ShortestEnd; core.Count == 0 || !IsCore(core); size *= 2)
        {
            if (size >= _operations.Length)
                return Answered(Enumerable.Range(0, _operations.Length));
            core = Answered(LastBeforeRefutation(size));
        }

        return core;
    }

    private List<int> Answered(IEnumerable<int> operations) =>
        [.. operations.Where(operation => !Refuted.Part.IsUnknown(operation))];

    /// <summary>The last operations that were called before the event that no order explains.</summary>
    private IEnumerable<int> LastBeforeRefutation(int size)
    {
        var end = Refuted.At ?? Refuted.Part.Events.Length;
        return Enumerable.Range(0, Refuted.Part.Count).Where(each => Refuted.Part.CallAt[each] <= end).TakeLast(size);
    }

    /// <summary>Whether some operations are a core; also false if the attempt takes too many steps.</summary>
    private bool IsCore(List<int> core)
    {
        // Writes that expect nothing never contradict each other, and a read alone does not contradict its writer.
        if (core.TrueForAll(operation => IsBlind(_operations[operation]))
            || (core is [var alone] && HasWriter(_operations[alone])))
        {
            return false;
        }

        return IsIllegal(Relaxed(core));
    }

    /// <summary>The core, and the other writes until its end without their answers.</summary>
    private List<Operation<TInput, TOutput>> Relaxed(List<int> core)
    {
        var isInCore = new bool[_operations.Length];
        foreach (var operation in core)
            isInCore[operation] = true;
        var end = core.Max(operation => _operations[operation].Return);
        var relaxed = new List<Operation<TInput, TOutput>>(_operations.Length);
        for (var i = 0; i < _operations.Length && _operations[i].Call <= end; i++)
        {
            if (isInCore[i])
                relaxed.Add(_operations[i]);
            else if (!IsReadOnly(_operations[i]))
                relaxed.Add(_operations[i].WithoutAnswer);
        }

        return relaxed;
    }

    /// <summary>
    /// Leaves out operations that the core does not need. Reads go first: a core of writes and one read is the easiest
    /// to understand. Equal writes are next to each other, so that all of a kind can go at once.
    /// </summary>
    private List<int> Shrink(List<int> core)
    {
        var reads = core.FindAll(operation => IsReadOnly(_operations[operation]));
        List<int> writes = [.. core.Except(reads).GroupBy(operation => _operations[operation].Input)
            .SelectMany(same => same)];
        reads = Shrink(reads, writes);
        return [.. reads, .. Shrink(writes, reads)];
    }

    private bool IsBlind(Operation<TInput, TOutput> operation) =>
        _keyed?.SingleAccess(operation) is { IsBlind: true };

    /// <summary>Whether an operation only read a value, which a write that expects nothing can have written.</summary>
    private bool HasWriter(Operation<TInput, TOutput> read) =>
        _keyed?.SingleAccess(read) is { Reads: true, Effect: AccessEffect.None, SeesMore: false } access
        && Array.Exists(_operations, operation => operation.Call <= read.Return
            && _keyed.SingleAccess(operation) is { IsBlind: true, Effect: AccessEffect.Write } write
            && (write.Key, write.Value) == (access.Key, access.Expected));

    private bool IsReadOnly(Operation<TInput, TOutput> operation) =>
        model.IsReadOnly(operation.Input, operation.Outcome);

    /// <summary>Leaves out operations that the core does not need, but keeps all <paramref name="others"/>.</summary>
    private List<int> Shrink(List<int> some, List<int> others)
    {
        for (var size = (some.Count + 1) / 2; size > 0; size = size == 1 ? 0 : (size + 1) / 2)
        {
            if (size <= some.Count / Many)
            {
                _isMinimal = false;
                break;
            }

            for (var start = 0; start < some.Count;)
            {
                var isMinimal = _isMinimal;
                var without = new List<int>(some);
                without.RemoveRange(start, Math.Min(size, some.Count - start));
                if (IsCore([.. without, .. others]))
                    some = without;
                else
                    start += size;

                // The operations of a larger group are tried again one by one, so this result is not final.
                _isMinimal = size == 1 ? _isMinimal : isMinimal;
            }
        }

        return some;
    }

    private bool IsIllegal(List<Operation<TInput, TOutput>> operations)
    {
        if (_stepsLeft <= 0 || meter.IsExhausted)
            return _isMinimal = false;
        var attempt = meter.Share(Math.Min(AttemptSteps, _stepsLeft));
        var verdict = Checker.DecideAgain(model, [.. operations], attempt);
        _isMinimal &= verdict != Verdict.Unknown;
        meter.Spend(attempt.Steps + operations.Count);
        _stepsLeft -= attempt.Steps + operations.Count;
        return verdict == Verdict.Illegal;
    }
}
