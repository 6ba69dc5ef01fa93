using System.Collections.Concurrent;
using System.ComponentModel;

namespace RaftKv.Linearizability.Models;

/// <summary>The kinds of operations on a register.</summary>
[Obsolete("Use KvModel: a register is one key.")]
[EditorBrowsable(EditorBrowsableState.Never)]
public enum RegisterKind
{
    /// <summary>Reads the value.</summary>
    Read,

    /// <summary>Sets the value.</summary>
    Write,

    /// <summary>Sets the value if it is the expected one.</summary>
    CompareAndSet,
}

/// <summary>A request to a register.</summary>
[Obsolete("Use KvModel: a register is one key.")]
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct RegisterInput<TValue>(
    RegisterKind Kind, TValue? Value = default, TValue? Expected = default);

/// <summary>The value that a read found, or whether a compare-and-set succeeded.</summary>
[Obsolete("Use KvModel: a register is one key.")]
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct RegisterOutput<TValue>(TValue? Value, bool Succeeded = true);

/// <summary>One register with compare-and-set.</summary>
[Obsolete("Use KvModel: a register is one key.")]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class RegisterModel<TValue>(TValue? initial = default)
    : IModel<TValue?, RegisterInput<TValue>, RegisterOutput<TValue>>,
        IKeyedModel<TValue?, RegisterInput<TValue>, RegisterOutput<TValue>>
{
    // The checker knows values as strings, so each value gets a number.
    private readonly ConcurrentDictionary<ValueTuple<TValue?>, string> _names = [];
    private int _count;

    /// <inheritdoc/>
    public TValue? Initial => initial;

    string? IKeyedModel<TValue?, RegisterInput<TValue>, RegisterOutput<TValue>>.InitialValue => Name(initial);

    /// <inheritdoc/>
    public bool Step(
        TValue? state, RegisterInput<TValue> input, Outcome<RegisterOutput<TValue>> outcome, out TValue? next)
    {
        var isRead = input.Kind == RegisterKind.Read;
        var matches = EqualityComparer<TValue?>.Default.Equals(state, isRead ? outcome.Value.Value : input.Expected);
        next = input.Kind == RegisterKind.Write || (matches && !isRead) ? input.Value : state;
        return !outcome.IsKnown || input.Kind == RegisterKind.Write || matches == (isRead || outcome.Value.Succeeded);
    }

    /// <inheritdoc/>
    public bool IsReadOnly(RegisterInput<TValue> input, Outcome<RegisterOutput<TValue>> outcome) =>
        input.Kind == RegisterKind.Read
        || (input.Kind == RegisterKind.CompareAndSet && outcome is { IsKnown: true, Value.Succeeded: false });

    /// <inheritdoc/>
    public string Describe(RegisterInput<TValue> input, Outcome<RegisterOutput<TValue>> outcome) => input.Kind switch
    {
        RegisterKind.Read => outcome.IsKnown ? $"read {Text(outcome.Value.Value)}" : "read",
        RegisterKind.Write => $"wrote {Text(input.Value)}",
        _ when IsReadOnly(input, outcome) => $"did not find {Text(input.Expected)}",
        _ => $"changed {Text(input.Expected)} to {Text(input.Value)}",
    };

    string? IKeyedModel<TValue?, RegisterInput<TValue>, RegisterOutput<TValue>>.ValueOf(TValue? state, string key) =>
        Name(state);

    void IKeyedModel<TValue?, RegisterInput<TValue>, RegisterOutput<TValue>>.AddKeys(
        in RegisterInput<TValue> input, ISet<string> keys) => keys.Add("");

    Access? IKeyedModel<TValue?, RegisterInput<TValue>, RegisterOutput<TValue>>.SingleAccess(
        in Operation<RegisterInput<TValue>, RegisterOutput<TValue>> operation) => AccessOf(operation);

    void IKeyedModel<TValue?, RegisterInput<TValue>, RegisterOutput<TValue>>.AddAccesses(
        in Operation<RegisterInput<TValue>, RegisterOutput<TValue>> operation,
        List<string> keys,
        List<Access> accesses) => accesses.Add(AccessOf(operation));

    private static string Text(TValue? value) => value?.ToString() ?? "nothing";

    // All numbers have the same length, so that none begins with another.
    private string Name(TValue? value) =>
        _names.GetOrAdd(new(value), _ => $"{Interlocked.Increment(ref _count):x8}");

    private Access AccessOf(Operation<RegisterInput<TValue>, RegisterOutput<TValue>> operation)
    {
        var (input, answer) = (operation.Input, operation.Outcome.Value);
        var (request, output) = input.Kind switch
        {
            RegisterKind.Read => (KvInput.Get(""), KvOutput.Read(Name(answer.Value))),
            RegisterKind.Write => (KvInput.Put("", Name(input.Value)), KvOutput.Done),
            _ => (KvInput.CompareAndSwap("", Name(input.Expected), Name(input.Value)),
                answer.Succeeded ? KvOutput.Done : KvOutput.Mismatch),
        };
        return KvAccesses.Single(operation.Outcome.IsKnown ? new(0, request, output, 0, 0) : new(0, request, 0))!.Value;
    }
}
