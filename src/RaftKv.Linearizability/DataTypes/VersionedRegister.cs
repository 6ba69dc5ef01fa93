using System.Globalization;
using RaftKv.Linearizability.Jepsen;
using RaftKv.Linearizability.Models;
using RaftKv.Linearizability.Search;

namespace RaftKv.Linearizability.DataTypes;

/// <summary>
/// The register of Jepsen's etcd test. Its version starts as 0, and each write adds 1. An answer may show the version
/// after the operation, and a read may show the value.
/// </summary>
internal sealed class VersionedRegister(string? initial) : DataType
{
    private const int None = -1;

    /// <summary>An answer with a version and a value; null: the answer does not show it.</summary>
    public static KvOutput Answer(string? version, string? value) =>
        KvOutput.Scanned(new KvItem(version ?? "", KvOutput.Read(value)));

    public override bool Step(KvModelState state, KvInput input, Outcome<KvOutput> outcome, out KvModelState next)
    {
        var (versionKey, valueKey) = ("#" + input.Key, "=" + input.Key);
        var version = state[versionKey] is { } text ? long.Parse(text, CultureInfo.InvariantCulture) : 0;
        var value = version == 0 ? initial : state[valueKey];
        next = state;
        if (input.Kind == KvKind.CompareAndSwap && input.Expected != value)
            return !outcome.IsKnown;
        if (input.Kind != KvKind.Get)
            next = state.With(versionKey, $"{++version}").With(valueKey, input.Value);
        return (Version(outcome) ?? version) == version && (Found(outcome) ?? value) == value;
    }

    public override KvOutput Answer(KvModelState state, KvInput input)
    {
        Step(state, input, default, out var next);
        var version = next["#" + input.Key];
        var value = version is null ? initial : next["=" + input.Key];
        return Answer(version ?? "0", input.Kind == KvKind.Get ? value : null);
    }

    public override string Describe(KvInput input, Outcome<KvOutput> outcome) => input.Kind switch
    {
        KvKind.Get => outcome.IsKnown ? $"read {Found(outcome) ?? "nil"}" : "read",
        KvKind.CompareAndSwap => $"changed {input.Expected ?? "nil"} to {input.Value ?? "nil"}",
        _ => $"wrote {input.Value ?? "nil"}",
    }
        + (Version(outcome) is { } version ? $" as version {version}" : "")
        + (input.Key == Workloads.Versioned ? "" : $" of {input.Key}");

    /// <summary>
    /// Refutes two operations if the version goes back from one to the other, if both wrote the same version, or if
    /// they disagree on the value of a version. This finds small cores. Everything else is left to the searches.
    /// </summary>
    public override Decision Decide(Operation<KvInput, KvOutput>[] operations, Part part)
    {
        var writers = new Dictionary<long, int>();
        var values = new Dictionary<long, (int Operation, string? Value)> { [0] = (None, initial) };
        var (newest, newestVersion) = (None, 0L);
        foreach (var at in part.Events)
        {
            var i = at < 0 ? ~at : at;
            if (Version(operations[i].Outcome) is not { } version)
                continue;
            if (at < 0)
            {
                (newest, newestVersion) = version > newestVersion ? (i, version) : (newest, newestVersion);
                continue;
            }

            var input = operations[i].Input;
            var isWrite = input.Kind != KvKind.Get;
            if (version < newestVersion || (isWrite && version == newestVersion))
                return Decision.Illegal(newest, i);
            if (isWrite && !writers.TryAdd(version, i))
                return Decision.Illegal(writers[version], i);
            var value = isWrite ? input.Value : Found(operations[i].Outcome);
            if ((isWrite || value is not null) && !Agrees(version, value, i))
                return Decision.Illegal(values[version].Operation, i);
            if (input.Kind == KvKind.CompareAndSwap && !Agrees(version - 1, input.Expected, i))
                return Decision.Illegal(values[version - 1].Operation, i);
        }

        return default;

        bool Agrees(long version, string? value, int i) =>
            values.TryAdd(version, (i, value)) || values[version].Value == value;
    }

    private static long? Version(Outcome<KvOutput> outcome) => outcome.Value.Items?[0].Key is { Length: > 0 } version
        ? long.Parse(version, CultureInfo.InvariantCulture)
        : null;

    private static string? Found(Outcome<KvOutput> outcome) => outcome.Value.Items?[0].Output.Value;
}
