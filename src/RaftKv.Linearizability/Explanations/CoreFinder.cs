using System.Globalization;
using RaftKv.Linearizability.Models;
using RaftKv.Linearizability.Search;

namespace RaftKv.Linearizability.Explanations;

/// <summary>
/// Explains an illegal history by its core, a few operations that contradict each other
/// (<see cref="Explanation.Core"/>). It starts with the evidence of the check, and removes operations as long as the
/// rest still contradict each other.
/// </summary>
internal sealed class CoreFinder<TState, TInput, TOutput>(
    IModel<TState, TInput, TOutput> model, Operation<TInput, TOutput>[] history, BudgetMeter meter)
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
    private Operation<TInput, TOutput>[] _operations = [];

    /// <summary>Explains the history. Returns null if it was not found to be illegal.</summary>
    public Explanation? Explain(Func<long, string>? printTime)
    {
        var refuted = new Refutation();
        if (Checker.Decide(model, history, meter, refuted: refuted) != Verdict.Illegal)
            return null;
        _operations = Array.ConvertAll(refuted.Part.Source, index => history[index]);
        var core = FirstCore(refuted).FindAll(operation => _operations[operation].Outcome.IsKnown);

        // Failed attempts before this one do not count, because the core is known.
        _isMinimal = true;
        core = Shrink(core);
        core.Sort();
        var sentence = new Sentence<TState, TInput, TOutput>(model, printTime ?? Print);
        Operation<TInput, TOutput>[] operations = [.. core.Select(operation => _operations[operation])];
        return new Explanation(
            [.. core.Select(operation => refuted.Part.Source[operation])],
            _isMinimal,
            FailedWriteBehind(core, operations) is { } write
                ? sentence.OfFailedWrite(operations, write)
                : sentence.Of(operations, _isMinimal, _operations));
    }

    /// <summary>A write that was reported as failed, and with which the core is no contradiction.</summary>
    private Operation<TInput, TOutput>? FailedWriteBehind(List<int> core, Operation<TInput, TOutput>[] operations)
    {
        foreach (var write in FailedWrites.SeenBy(model, operations))
        {
            if (Checker.Decide(model, [.. Relaxed(core), write], meter.Share(AttemptSteps)) == Verdict.Linearizable)
                return write;
        }

        return null;
    }

    /// <summary>
    /// The time of the first return that makes the history illegal; null if it was not found to be illegal.
    /// </summary>
    public long? FirstImpossibleReturn()
    {
        long? first = null;
        foreach (var part in Splitter.Split(model, history))
        {
            _operations = Array.ConvertAll(part, index => history[index]);
            if (Checker.Decide(model, _operations, meter) == Verdict.Illegal)
                first = Math.Min(first ?? long.MaxValue, EndOfShortestIllegalPrefix());
        }

        return first;
    }

    private static string Print(long time) => time.ToString("N0", CultureInfo.InvariantCulture);

    /// <summary>
    /// A core that may be larger than necessary: a stale read, the evidence of the check, or the last operations before
    /// the event that no order explains.
    /// </summary>
    private List<int> FirstCore(Refutation refuted)
    {
        if (_keyed is not null && StaleRead.Find(_keyed, history, refuted.Part) is { } stale)
            return stale;
        List<int> core = [.. refuted.Evidence];
        for (var size = ShortestEnd; core.Count == 0 || !IsCore(core); size *= 2)
        {
            if (size >= _operations.Length)
                return [.. Enumerable.Range(0, _operations.Length)];
            core = LastBefore(refuted, size);
        }

        return core;
    }

    /// <summary>The last operations that were called before the event that no order explains.</summary>
    private static List<int> LastBefore(Refutation refuted, int size)
    {
        var end = refuted.At ?? refuted.Part.Events.Length;
        return [.. Enumerable.Range(0, refuted.Part.Count)
            .Where(operation => refuted.Part.CallAt[operation] <= end)
            .TakeLast(size)];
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

    /// <summary>The last return of the shortest prefix that is illegal.</summary>
    private long EndOfShortestIllegalPrefix()
    {
        var returns = _operations.Where(one => one.Outcome.IsKnown).Select(one => one.Return).Order().ToArray();
        int low = 0, high = returns.Length - 1;
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (IsIllegal(Until(returns[middle])))
                high = middle;
            else
                low = middle + 1;
        }

        return returns[high];
    }

    private List<Operation<TInput, TOutput>> Until(long end) =>
        [.. _operations.Where(operation => operation.Call <= end).Select(operation => operation.Return <= end
            ? operation
            : new(operation.Client, operation.Input, operation.Call))];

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
        var verdict = Checker.Decide(model, [.. operations], attempt);
        _isMinimal &= verdict != Verdict.Unknown;
        meter.Spend(attempt.Steps + operations.Count);
        _stepsLeft -= attempt.Steps + operations.Count;
        return verdict == Verdict.Illegal;
    }
}
