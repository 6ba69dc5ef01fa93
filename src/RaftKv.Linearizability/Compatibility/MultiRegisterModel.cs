using System.ComponentModel;

namespace RaftKv.Linearizability.Models;

/// <summary>A read or a write in a <see cref="Transaction"/>.</summary>
[Obsolete("Use KvModel with KvInput.Transact.")]
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct RegisterAccess(string Register, bool IsWrite, string? Value = null);

/// <summary>Reads and writes that take effect at one moment.</summary>
[Obsolete("Use KvModel with KvInput.Transact.")]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record Transaction(ValueList<RegisterAccess> Accesses);

/// <summary>Registers with transactions. An answer has one value for each access, also for writes.</summary>
[Obsolete("Use KvModel with KvInput.Transact.")]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class MultiRegisterModel(string? initial = null)
    : IModel<KvState, Transaction, ValueList<string?>>, IKeyedModel<KvState, Transaction, ValueList<string?>>
{
    private readonly KvModel _model = new(initial);

    /// <inheritdoc/>
    public KvState Initial => _model.Initial;

    string? IKeyedModel<KvState, Transaction, ValueList<string?>>.InitialValue => initial;

    /// <inheritdoc/>
    public void Touch(Transaction input, PartFinder parts) => _model.Touch(Request(input), parts);

    /// <inheritdoc/>
    public bool Step(KvState state, Transaction input, Outcome<ValueList<string?>> outcome, out KvState next) =>
        _model.Step(state, Request(input), Answer(input, outcome), out next);

    /// <inheritdoc/>
    public string Describe(Transaction input, Outcome<ValueList<string?>> outcome) =>
        _model.Describe(Request(input), Answer(input, outcome));

    /// <inheritdoc/>
    public bool IsReadOnly(Transaction input, Outcome<ValueList<string?>> outcome) =>
        _model.IsReadOnly(Request(input), default);

    string? IKeyedModel<KvState, Transaction, ValueList<string?>>.ValueOf(KvState state, string key) => state[key];

    void IKeyedModel<KvState, Transaction, ValueList<string?>>.AddKeys(in Transaction input, ISet<string> keys) =>
        KvAccesses.AddKeys(Request(input), keys);

    Access? IKeyedModel<KvState, Transaction, ValueList<string?>>.SingleAccess(
        in Operation<Transaction, ValueList<string?>> operation) => null;

    void IKeyedModel<KvState, Transaction, ValueList<string?>>.AddAccesses(
        in Operation<Transaction, ValueList<string?>> operation, List<string> keys, List<Access> accesses)
    {
        var (request, answer) = (Request(operation.Input), Answer(operation.Input, operation.Outcome));
        KvAccesses.Add(answer.IsKnown ? new(0, request, answer.Value, 0, 0) : new(0, request, 0), keys, accesses);
    }

    private static KvInput Request(Transaction input) =>
        KvInput.Transact(new(new(), new([.. input.Accesses.Select(Request)]), new()));

    private static KvInput Request(RegisterAccess access) =>
        !access.IsWrite ? KvInput.Get(access.Register)
        : access.Value is { } value ? KvInput.Put(access.Register, value)
        : KvInput.Delete(access.Register);

    private static Outcome<KvOutput> Answer(Transaction input, Outcome<ValueList<string?>> outcome) => outcome.IsKnown
        ? new(KvOutput.Transacted(succeeded: true, [.. input.Accesses.Select((access, i) =>
            new KvItem(access.Register, access.IsWrite ? KvOutput.Done : KvOutput.Read(outcome.Value![i])))]))
        : default;
}
