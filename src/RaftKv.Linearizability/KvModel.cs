using System.ComponentModel;
using RaftKv.Linearizability.DataTypes;
using RaftKv.Linearizability.Models;

namespace RaftKv.Linearizability;

/// <summary>
/// A key-value store. Each key is checked separately, unless a scan or a transaction touches it together with others.
/// </summary>
/// <param name="initial">The initial value of every key; null: absent. A history with scans needs null.</param>
public sealed class KvModel(string? initial = null)
    : IModel<KvModelState, KvInput, KvOutput>, IKeyedModel<KvModelState, KvInput, KvOutput>
{
    /// <inheritdoc/>
    public KvModelState Initial { get; } = new(initial);

    /// <summary>The rules for values that are not plain strings; null for a plain store.</summary>
    internal DataType? DataType { get; init; }

    /// <summary>The names of the clients that a file does not give a number.</summary>
    internal IReadOnlyDictionary<int, string>? ClientNames { get; init; }

    /// <summary>
    /// The calls that were reported as failed, without outcomes. They are not in the history and change no verdict. An
    /// explanation names one if it has taken effect.
    /// </summary>
    internal IReadOnlyList<Operation<KvInput, KvOutput>> Failed { get; set; } = [];

    /// <summary>The name or the number of a client.</summary>
    internal string NameOf(int client) => ClientNames?.GetValueOrDefault(client) ?? $"{client}";

    /// <inheritdoc/>
    public void Touch(KvInput input, TouchedKeys keys)
    {
        ArgumentNullException.ThrowIfNull(keys);
        if (input.Kind == KvKind.Scan)
        {
            keys.TouchRange(input.Key, input.Expected);
            return;
        }

        if (input.Transaction is not { } transaction)
        {
            keys.Touch(input.Key);
            return;
        }

        foreach (var compare in transaction.Compares)
            keys.Touch(compare.Key);
        foreach (var operation in transaction.Then)
            Touch(operation, keys);
        foreach (var operation in transaction.Else)
            Touch(operation, keys);
    }

    /// <inheritdoc/>
    public bool Step(KvModelState state, KvInput input, Outcome<KvOutput> outcome, out KvModelState next)
    {
        ArgumentNullException.ThrowIfNull(state);
        if (DataType is not null)
            return DataType.Step(state, input, outcome, out next);
        var actual = Apply(state, input.CoveredBy(outcome), out next);
        return !outcome.IsKnown || outcome.Value.IsTrueOf(actual);
    }

    /// <summary>Runs one operation.</summary>
    /// <returns>The complete answer.</returns>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static KvOutput Apply(KvModelState state, KvInput input, out KvModelState next)
    {
        ArgumentNullException.ThrowIfNull(state);
        next = state;
        var (kind, key, value, expected) = input;
        switch (kind)
        {
            case KvKind.Get:
                return KvOutput.Read(state[key]);
            case KvKind.Put:
                next = state.With(key, value);
                return KvOutput.Done;
            case KvKind.Append:
                next = state.With(key, state[key] + value);
                return KvOutput.Done;
            case KvKind.Delete:
                next = state.With(key, null);
                return KvOutput.Done;
            case KvKind.CompareAndSwap:
                if (state[key] is var present && present != expected)
                    return KvOutput.Found(present);
                next = state.With(key, value);
                return KvOutput.Done;
            case KvKind.Scan:
                return KvOutput.Scanned(state.Range(key, expected, input.Limit));
            default:
                return Apply(state, input.Transaction!, out next);
        }
    }

    private static KvOutput Apply(KvModelState state, KvTransaction transaction, out KvModelState next)
    {
        next = state;
        var holds = transaction.Compares.All(compare => compare.Holds(state[compare.Key]));
        var operations = transaction.Branch(holds);
        var answers = new KvItem[operations.Count];
        for (var i = 0; i < answers.Length; i++)
            answers[i] = new KvItem(operations[i].Key, Apply(next, operations[i], out next));
        return KvOutput.Transacted(holds, answers);
    }

    /// <inheritdoc/>
    public bool IsReadOnly(KvInput input, Outcome<KvOutput> outcome) => input.Kind switch
    {
        KvKind.Get or KvKind.Scan => true,
        KvKind.CompareAndSwap => outcome is { IsKnown: true, Value.Succeeded: false },
        KvKind.Transact when outcome.IsKnown => IsReadOnly(input.Transaction!.Branch(outcome.Value.Succeeded)),
        KvKind.Transact => IsReadOnly(input.Transaction!.Then) && IsReadOnly(input.Transaction.Else),
        _ => false,
    };

    private static bool IsReadOnly(ValueList<KvInput> operations) =>
        operations.All(operation => operation.Kind is KvKind.Get or KvKind.Scan);

    /// <inheritdoc/>
    public string Describe(KvInput input, Outcome<KvOutput> outcome) =>
        IsMutex && input.Kind == KvKind.CompareAndSwap
            ? DescribeLock(input, hasFailed: outcome is { IsKnown: true, Value.Succeeded: false })
            : DataType?.Describe(input, outcome) ?? KvWords.Describe(input, outcome);

    private static string DescribeLock(KvInput input, bool hasFailed) => input.Value is null
        ? $"{(hasFailed ? "could not release" : "released")} {input.Key}"
        : $"{(hasFailed ? "could not acquire" : "acquired")} {input.Key}";

    /// <summary>
    /// For a model of the public classes such as <see cref="QueueModel"/>: that class, and whether it can have made an
    /// operation.
    /// </summary>
    internal (string Class, Func<Operation<KvInput, KvOutput>, bool> CanHaveMade)? Origin { get; init; }

    /// <summary>Whether each key is a lock, which a compare-and-swap acquires or releases.</summary>
    internal bool IsMutex { get; init; }

    string? IKeyedModel<KvModelState, KvInput, KvOutput>.InitialValue => initial;

    string? IKeyedModel<KvModelState, KvInput, KvOutput>.ValueOf(KvModelState state, string key) => state[key];

    void IKeyedModel<KvModelState, KvInput, KvOutput>.AddKeys(in KvInput input, ISet<string> keys) =>
        KvAccesses.AddKeys(input, keys);

    Access? IKeyedModel<KvModelState, KvInput, KvOutput>.SingleAccess(in Operation<KvInput, KvOutput> operation) =>
        KvAccesses.Single(operation);

    void IKeyedModel<KvModelState, KvInput, KvOutput>.AddAccesses(
        in Operation<KvInput, KvOutput> operation, List<string> keys, List<Access> accesses) =>
        KvAccesses.Add(operation, keys, accesses);
}
