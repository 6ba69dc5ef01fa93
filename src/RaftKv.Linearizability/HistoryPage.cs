using RaftKv.Linearizability.Pages;

namespace RaftKv.Linearizability;

/// <summary>The page of <c>historychecker explain</c>, for any model.</summary>
public static class HistoryPage
{
    /// <summary>
    /// Checks a history, and returns an HTML page with the verdict. If the history is illegal, the page draws the
    /// operations around the contradiction, with one lane for each client. It needs no other file.
    /// </summary>
    /// <param name="model">The sequential specification.</param>
    /// <param name="history">The operations, in any order.</param>
    /// <param name="title">The name of the history on the page.</param>
    /// <param name="budget">Limits for the check, and again for the explanation.</param>
    /// <exception cref="ArgumentException">
    /// The budget has a time but no clock, or the model cannot judge the history. The message names the remedy.
    /// </exception>
    public static string Render<TState, TInput, TOutput>(
        IModel<TState, TInput, TOutput> model,
        IReadOnlyList<Operation<TInput, TOutput>> history,
        string title = "history",
        Budget budget = default)
        where TInput : notnull
    {
        ArgumentNullException.ThrowIfNull(title);
        var verdict = Checker.Check(model, history, budget).Verdict;
        var explanation = verdict == Verdict.Illegal ? Checker.Explain(model, history, budget) : null;
        var name = (model as KvModel)?.Origin?.Class ?? model.GetType().Name.Split('`')[0];
        return new ExplanationPage<TState, TInput, TOutput>(model, history) { ModelName = name }
            .Of(title, verdict, explanation);
    }
}
