using RaftKv.Linearizability.DataTypes;

namespace RaftKv.Linearizability.Models;

/// <summary>A model of keys with values. It tells what each operation does to which key.</summary>
internal interface IKeyedModel<in TState, TInput, TOutput>
{
    /// <summary>The initial value of every key; null: absent.</summary>
    string? InitialValue { get; }

    /// <summary>The value of a key in a state; null: absent.</summary>
    string? ValueOf(TState state, string key);

    /// <summary>Adds the keys that an operation names.</summary>
    void AddKeys(in TInput input, ISet<string> keys);

    /// <summary>The access of an operation that names one key; null for scans and transactions.</summary>
    Access? SingleAccess(in Operation<TInput, TOutput> operation);

    /// <summary>
    /// Adds the accesses of an operation that takes effect, one for each key. An operation of unknown outcome may do
    /// nothing instead, for example if it did not find the value that it expects.
    /// </summary>
    /// <param name="operation">The operation.</param>
    /// <param name="keys">All keys of the part, in ordinal order.</param>
    /// <param name="accesses">Receives the accesses.</param>
    void AddAccesses(in Operation<TInput, TOutput> operation, List<string> keys, List<Access> accesses);
}

internal static class KeyedModels
{
    /// <summary>The model as one of keys with values; null if accesses do not describe its operations.</summary>
    public static IKeyedModel<TState, TInput, TOutput>? AsKeyed<TState, TInput, TOutput>(
        this IModel<TState, TInput, TOutput> model)
        where TInput : notnull =>
        model is KvModel { DataType: not (null or AppendList) } ? null : model as IKeyedModel<TState, TInput, TOutput>;
}
