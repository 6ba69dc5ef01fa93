using RaftKv.Linearizability.Search;

namespace RaftKv.Linearizability.DataTypes;

/// <summary>The rules of a <see cref="KvModel"/> whose values are not plain strings.</summary>
internal abstract class DataType
{
    /// <inheritdoc cref="IModel{TState, TInput, TOutput}.Step"/>
    public abstract bool Step(KvModelState state, KvInput input, Outcome<KvOutput> outcome, out KvModelState next);

    /// <inheritdoc cref="IModel{TState, TInput, TOutput}.Describe"/>
    public abstract string Describe(KvInput input, Outcome<KvOutput> outcome);

    /// <summary>Decides a part without a search, if the answers allow it.</summary>
    /// <param name="operations">The operations of the part, in the order of their calls.</param>
    /// <param name="part">The part.</param>
    public abstract Decision Decide(Operation<KvInput, KvOutput>[] operations, Part part);

    /// <summary>The answer of a request in a state, for explanations.</summary>
    public virtual KvOutput Answer(KvModelState state, KvInput input) => KvModel.Apply(state, input, out _);

    /// <summary>Whether each append adds an element, which every later read shows.</summary>
    public virtual bool KeepsElements => false;

    /// <summary>A remark for the sentence about a core, if long values hide the cause; otherwise null.</summary>
    /// <param name="core">The core, in the order of the calls.</param>
    /// <param name="operations">All operations of the part.</param>
    public virtual string? Remark(Operation<KvInput, KvOutput>[] core, Operation<KvInput, KvOutput>[] operations) =>
        null;
}

/// <summary>The verdict of a <see cref="DataType"/> on a part; <c>default</c> leaves it to the searches.</summary>
/// <param name="Verdict">The verdict.</param>
/// <param name="Operations">An order of the operations, or those that contradict each other.</param>
internal readonly record struct Decision(Verdict Verdict, IReadOnlyCollection<int> Operations)
{
    /// <summary>Some operations contradict each other. Negative numbers stand for no operation.</summary>
    public static Decision Illegal(params IEnumerable<int> evidence) =>
        new(Verdict.Illegal, [.. evidence.Where(operation => operation >= 0).Distinct()]);
}
