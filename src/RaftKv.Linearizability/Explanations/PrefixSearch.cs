using RaftKv.Linearizability.Search;

namespace RaftKv.Linearizability.Explanations;

/// <summary>An illegal part of a history, as it was known when one of its answers arrived.</summary>
/// <param name="Operations">The operations that were called by then. Later answers are unknown.</param>
/// <param name="Source">For each of them, its index in the history.</param>
/// <param name="Last">The operation with that answer, as an index into <paramref name="Operations"/>.</param>
/// <param name="Refuted">Why these operations are illegal.</param>
internal sealed record IllegalPrefix<TInput, TOutput>(
    Operation<TInput, TOutput>[] Operations, int[] Source, int Last, Refutation Refuted)
{
    /// <summary>The time of the last answer.</summary>
    public long End => Operations[Last].Return;

    /// <summary>Whether the part is proved to be linearizable without the last answer.</summary>
    public bool IsShortest { get; init; }

    /// <summary>Whether all other parts are proved to be linearizable before <see cref="End"/>, too.</summary>
    public bool IsFirst { get; init; }
}

/// <summary>Finds the first answer that makes a history illegal, by a binary search over its answers.</summary>
internal sealed class PrefixSearch<TState, TInput, TOutput>(
    IModel<TState, TInput, TOutput> model, Operation<TInput, TOutput>[] history, BudgetMeter meter)
    where TInput : notnull
{
    // The least limits for one attempt, and for all. Each operation in an attempt counts as one step.
    private const long AttemptSteps = 1 << 17;
    private const long SearchSteps = 1 << 22;

    // A prefix can be harder than the whole history, because its last operations have lost their answers.
    private const int TimesTheCheck = 4;

    private long _attemptSteps;
    private long _stepsLeft;

    /// <summary>The shortest illegal prefix that the budget finds; null if the history is not found illegal.</summary>
    /// <exception cref="ArgumentException">The model cannot judge the history.</exception>
    public IllegalPrefix<TInput, TOutput>? Find()
    {
        var refuted = new Refutation();
        if (Checker.DecideGuarded(model, history, meter, refuted: refuted) != Verdict.Illegal)
            return null;
        _attemptSteps = Math.Max(AttemptSteps, TimesTheCheck * meter.Steps);
        _stepsLeft = Math.Max(SearchSteps, TimesTheCheck * (_attemptSteps + (2L * history.Length)));

        var illegalPart = refuted.Part.Source;
        var shortest = Shorten(history, [.. Enumerable.Range(0, history.Length)], refuted);
        var areOthersDecided = true;
        foreach (var part in Splitter.Split(model, history).Where(part => !part.Contains(illegalPart[0])))
        {
            // The beginning of a part can fall into several parts, and each may be illegal.
            for (var verdict = Verdict.Illegal; verdict == Verdict.Illegal;)
            {
                var end = shortest.End;
                int[] source = [.. part.Where(index => history[index].Call < end)];
                var before = Array.ConvertAll(source, index => Until(history[index], history[index].Return < end));
                verdict = Attempt(before, refuted = new Refutation());
                areOthersDecided &= verdict != Verdict.Unknown;
                if (verdict == Verdict.Illegal)
                    shortest = Shorten(before, source, refuted);
            }
        }

        return shortest with { IsFirst = shortest.IsShortest && areOthersDecided };
    }

    private static Operation<TInput, TOutput> Until(Operation<TInput, TOutput> operation, bool hasReturned) =>
        hasReturned ? operation : new(operation.Client, operation.Input, operation.Call);

    /// <param name="operations">Operations that are illegal.</param>
    /// <param name="source">For each of them, its index in the history.</param>
    /// <param name="refuted">Why they are illegal.</param>
    private IllegalPrefix<TInput, TOutput> Shorten(
        Operation<TInput, TOutput>[] operations, int[] source, Refutation refuted)
    {
        // The check may have refuted only some keys of a part, but the others may fail earlier.
        var some = refuted.Part.Source[0];
        var part = Part.Create(operations, Splitter.Split(model, operations).Single(each => each.Contains(some)));
        int[] answers = [.. part.Events.Where(at => at < 0 && !part.IsUnknown(~at)).Select(at => ~at)];
        var shortest = new IllegalPrefix<TInput, TOutput>(operations, source, part.Source[answers[^1]], refuted);

        // The check mostly gets stuck at the very answer, so that one and the one before it are tried first.
        var stuckAt = Array.IndexOf(refuted.Part.ReturnAt, refuted.At ?? -1);
        var stuck = stuckAt < 0 ? -1 : refuted.Part.Source[stuckAt];
        var guess = Array.FindIndex(answers, answer => part.Source[answer] == stuck);
        var guesses = new Queue<int>([guess, guess - 1]);
        var (low, high, lastLegal) = (0, answers.Length - 1, -1);
        while (low < high)
        {
            var middle = guesses.TryDequeue(out var next) ? next : (low + high) / 2;
            if (middle < low || middle >= high)
                continue;
            var prefix = PrefixUntil(answers[middle]);
            var verdict = Attempt(prefix.Operations, prefix.Refuted);
            if (verdict == Verdict.Illegal)
                (high, shortest) = (middle, prefix);
            else
                (low, lastLegal) = (middle + 1, verdict == Verdict.Linearizable ? middle : lastLegal);
        }

        return shortest with { IsShortest = lastLegal == high - 1 };

        IllegalPrefix<TInput, TOutput> PrefixUntil(int answer)
        {
            var end = part.ReturnAt[answer];
            int[] called = [.. Enumerable.Range(0, part.Count).TakeWhile(operation => part.CallAt[operation] < end)];
            return new(
                Array.ConvertAll(called, each => Until(operations[part.Source[each]], part.ReturnAt[each] <= end)),
                Array.ConvertAll(called, each => source[part.Source[each]]),
                answer,
                new Refutation());
        }
    }

    private Verdict Attempt(Operation<TInput, TOutput>[] operations, Refutation refuted)
    {
        if (_stepsLeft <= 0 || meter.IsExhausted)
            return Verdict.Unknown;
        var attempt = meter.Share(Math.Min(_attemptSteps, _stepsLeft));
        var verdict = Checker.DecideAgain(model, operations, attempt, refuted: refuted);
        meter.Spend(attempt.Steps + operations.Length);
        _stepsLeft -= attempt.Steps + operations.Length;
        return verdict;
    }
}
