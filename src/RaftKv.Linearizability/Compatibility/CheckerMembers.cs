using System.ComponentModel;

namespace RaftKv.Linearizability;

public static partial class Checker
{
    /// <summary>Calls the overload with a budget; null: no limits.</summary>
    [Obsolete("Pass a Budget, or none.")]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static CheckResult Check<TState, TInput, TOutput>(
        IModel<TState, TInput, TOutput> model, IReadOnlyList<Operation<TInput, TOutput>> history, Budget? budget)
        where TInput : notnull => Check(model, history, budget ?? default);

    /// <summary>Calls the overload with a budget; null: no limits.</summary>
    [Obsolete("Pass a Budget, or none.")]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static Explanation? Explain<TState, TInput, TOutput>(
        IModel<TState, TInput, TOutput> model, IReadOnlyList<Operation<TInput, TOutput>> history, Budget? budget)
        where TInput : notnull => Explain(model, history, budget ?? default);

    /// <summary>Calls the overload with a budget; null: no limits.</summary>
    [Obsolete("Pass a Budget, or none.")]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static IReadOnlyList<int>? Linearize<TState, TInput, TOutput>(
        IModel<TState, TInput, TOutput> model, IReadOnlyList<Operation<TInput, TOutput>> history, Budget? budget)
        where TInput : notnull => Linearize(model, history, budget ?? default);

    /// <summary>Calls the overload with a budget; null: no limits.</summary>
    [Obsolete("Pass a Budget, or none.")]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static long? FirstImpossibleReturn<TState, TInput, TOutput>(
        IModel<TState, TInput, TOutput> model, IReadOnlyList<Operation<TInput, TOutput>> history, Budget? budget)
        where TInput : notnull => FirstImpossibleReturn(model, history, budget ?? default);
}

public readonly partial record struct Budget
{
    /// <summary>No limits.</summary>
    [Obsolete("Use default(Budget).")]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static Budget Unlimited => default;
}

public sealed partial record CheckResult
{
    /// <summary>Creates a result for an object initializer.</summary>
    [Obsolete("Get a result from Checker.Check.")]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public CheckResult()
    {
    }
}

public sealed partial record Explanation
{
    /// <summary>Creates an explanation for an object initializer.</summary>
    [Obsolete("Get an explanation from Checker.Explain.")]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Explanation()
        : this([], isMinimal: true, "")
    {
    }

    /// <summary>Null in every explanation of the checker: its core holds in the whole history.</summary>
    [Obsolete("A core holds in the whole history.")]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public long? From { get; init; }
}
