using RaftKv.Linearizability.Search;

namespace RaftKv.Linearizability.Explanations;

/// <summary>Some answers and states that the model allows in place of an impossible answer.</summary>
/// <param name="Answers">The operation with answers that make the history linearizable up to there, in words.</param>
/// <param name="States">States in which the operation can have taken effect, in words.</param>
internal sealed record Alternatives(IReadOnlyList<string> Answers, IReadOnlyList<string> States)
{
    public static Alternatives None { get; } = new([], []);

    /// <summary>A clause for a sentence; null if nothing was found.</summary>
    public string? Clause =>
        Answers.Count > 0 ? $"the model allows instead: {string.Join(", or ", Answers)}"
        : States.Count > 0 ? $"the model's state there can be {string.Join(", or ", States)}"
        : null;
}

/// <summary>
/// Finds <see cref="Alternatives"/>. A model only says whether an answer is possible. So this takes an order of the
/// operations without the impossible answer, and tries the answers that it can think of at each place that fits.
/// </summary>
internal sealed class AlternativeFinder<TState, TInput, TOutput>(
    IModel<TState, TInput, TOutput> model, IllegalPrefix<TInput, TOutput> prefix, BudgetMeter meter)
    where TInput : notnull
{
    private const int ShownMax = 3;
    private const int PlacesMax = 16;
    private const int AnswersOfOthersMax = 1000;
    private const int ElementsMax = 16;
    private const long LeastSteps = 1 << 18;

    /// <summary>Each step of a list or a set copies all its elements.</summary>
    private const int StepsOfCollectionMax = 4096;

    private readonly Operation<TInput, TOutput> _wrong = prefix.Operations[prefix.Last];

    public Alternatives Find()
    {
        var isLongCollection = model is KvModel { DataType.KeepsElements: true }
            && prefix.Operations.Length > StepsOfCollectionMax;
        if (isLongCollection || OrderWithoutAnswer() is not { } order)
            return Alternatives.None;
        // If later answers rely on the operation, it has its place. Otherwise it can follow all that ended before it.
        var own = order.IndexOf(prefix.Last);
        if (own >= 0)
            order.RemoveAt(own);
        var last = own >= 0 && !model.IsReadOnly(_wrong.Input, _wrong.Outcome) ? own : order.Count;
        var first = order.FindLastIndex(other => prefix.Operations[other].Return < _wrong.Call) + 1;
        first = Math.Max(first, last + 1 - PlacesMax);

        var (answers, states) = (new List<string>(), new List<string>());
        var state = model.Initial;
        for (var place = 0; place <= last && meter.CheckClockEvery(place); place++)
        {
            if (place >= first)
            {
                var rest = order[place..];
                answers.AddRange(AnswersIn(state).Where(answer => Explains(state, answer, rest)).Take(ShownMax)
                    .Select(answer => model.Describe(_wrong.Input, answer)));
                if (Explains(state, default, rest) && model is not KvModel && ValueText.Of(state) is { } text)
                    states.Add(text);
            }

            if (place < last && !TryStep(ref state, order[place]))
                break;
        }

        return new([.. answers.Distinct().Take(ShownMax)], [.. states.Distinct().Take(ShownMax)]);
    }

    private List<int>? OrderWithoutAnswer()
    {
        Operation<TInput, TOutput>[] operations = [.. prefix.Operations];
        operations[prefix.Last] = new(_wrong.Client, _wrong.Input, _wrong.Call);
        var part = Splitter.Split(model, operations).Single(each => each.Contains(prefix.Last));
        operations = Array.ConvertAll(part, index => operations[index]);
        var orders = new List<IEnumerable<int>>();
        var attempt = meter.Share(Math.Max(LeastSteps, meter.Steps));
        var verdict = meter.IsExhausted ? Verdict.Unknown : Checker.DecideAgain(model, operations, attempt, orders);
        meter.Spend(attempt.Steps);
        return verdict == Verdict.Linearizable
            ? [.. PartOrders.Merge(operations, orders).Select(index => part[index])]
            : null;
    }

    private IEnumerable<Outcome<TOutput>> AnswersIn(TState state)
    {
        if (model is KvModel store && (state, _wrong.Input) is (KvModelState content, KvInput input))
        {
            var answer = store.DataType?.Answer(content, input) ?? KvModel.Apply(content, input, out _);
            return [new((TOutput)(object)answer)];
        }

        object?[] guesses = [state, true, false, .. StateEquality.PartsOf(state)?.Take(ElementsMax) ?? []];
        // Answers to equal requests come first, because they surely have the right form.
        var others = prefix.Operations.Where(other => other.Outcome.IsKnown).Reverse()
            .OrderBy(other => !other.Input.Equals(_wrong.Input)).Select(other => other.Outcome);
        return guesses.OfType<TOutput>().Select(guess => new Outcome<TOutput>(guess))
            .Concat(others.Distinct().Take(AnswersOfOthersMax)).Distinct();
    }

    private bool Explains(TState state, Outcome<TOutput> answer, List<int> rest)
    {
        try
        {
            return model.Step(state, _wrong.Input, answer, out state)
                && rest.TrueForAll(each => TryStep(ref state, each));
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            // A user's model need not expect the answer of another kind of request.
            return false;
        }
    }

    private bool TryStep(ref TState state, int operation) =>
        model.Step(state, prefix.Operations[operation].Input, prefix.Operations[operation].Outcome, out state);
}
