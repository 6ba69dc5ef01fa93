using System.Globalization;
using RaftKv.Linearizability.Search;

namespace RaftKv.Linearizability.Explanations;

/// <summary>Explains an illegal history by its first impossible answer, and by a core up to that answer.</summary>
internal sealed class Explainer<TState, TInput, TOutput>(
    IModel<TState, TInput, TOutput> model, Operation<TInput, TOutput>[] history, BudgetMeter meter)
    where TInput : notnull
{
    /// <summary>An excerpt of a large core has this many operations beside the impossible one.</summary>
    private const int Neighbours = 4;

    /// <summary>Explains the history. Returns null if it was not found to be illegal.</summary>
    public Explanation? Explain(Func<long, string>? printTime)
    {
        if (new PrefixSearch<TState, TInput, TOutput>(model, history, meter).Find() is not { } prefix)
            return null;
        var alternatives = prefix.IsShortest
            ? new AlternativeFinder<TState, TInput, TOutput>(model, prefix, meter).Find()
            : Alternatives.None;
        var core = new CoreFinder<TState, TInput, TOutput>(model, history, prefix, meter).Find();
        int? impossible = prefix.IsShortest ? prefix.Source[prefix.Last] : null;
        var isSmall = core.Indexes.Length <= Explanation.ListedMax;
        var missed = isSmall && impossible is { } read ? MissedAppend.SeenBy(model, history, read, core.Indexes) : null;
        var finding = new Finding<TInput, TOutput>(
            core, impossible, prefix.IsFirst, alternatives,
            isSmall ? WithMissed(core.Indexes, missed) : Around(prefix, core));
        var (sentence, namesAlternatives) =
            new Sentence<TState, TInput, TOutput>(model, history, printTime ?? Print).Of(finding);
        return new Explanation(core.Indexes, core.IsMinimal, sentence)
        {
            ImpossibleAnswer = impossible,
            PossibleAnswers = alternatives.Answers,
            Excerpt = finding.Excerpt,
            ImpossibleAt = prefix.IsFirst ? prefix.End : null,
            Addendum = namesAlternatives ? null : alternatives.Clause,
        };
    }

    private static string Print(long time) => time.ToString("N0", CultureInfo.InvariantCulture);

    private int[] WithMissed(int[] core, int? append) =>
        append is { } missed ? [.. core.Union([missed]).OrderBy(index => history[index].Call)] : core;

    /// <summary>The impossible answer and the last operations that were called before it; or the core's end.</summary>
    private int[] Around(IllegalPrefix<TInput, TOutput> prefix, Core<TInput, TOutput> core)
    {
        if (!prefix.IsShortest)
            return core.Indexes[^(Neighbours + 1)..];
        var impossible = prefix.Source[prefix.Last];
        var part = prefix.Refuted.Part.Source.Select(operation => prefix.Source[operation]);
        var others = part.Where(index => index != impossible && history[index].Call <= prefix.End);
        return [.. others.TakeLast(Neighbours).Append(impossible).OrderBy(index => history[index].Call)];
    }
}

/// <summary>All that the sentence about an illegal history may say. Operations are indexes into the history.</summary>
/// <param name="Core">The core.</param>
/// <param name="Impossible">See <see cref="Explanation.ImpossibleAnswer"/>.</param>
/// <param name="IsFirst">Whether it is proved that no other key has an earlier impossible answer.</param>
/// <param name="Alternatives">What the model could have done in its place.</param>
/// <param name="Excerpt">See <see cref="Explanation.Excerpt"/>.</param>
internal sealed record Finding<TInput, TOutput>(
    Core<TInput, TOutput> Core, int? Impossible, bool IsFirst, Alternatives Alternatives, int[] Excerpt);
