using System.Reflection;
using RaftKv.Classes;
using RaftKv.Classes.Json;
using RaftKv.KeyValue;

namespace RaftKv.Sim.Checks;

/// <summary>An instance at one moment: its snapshot, and each field as text, whatever its serializer is.</summary>
internal sealed class InstanceState
{
    private const int ShownBefore = 30;
    private const int Shown = 90;

    private readonly (FieldInfo Field, string Text)[] _fields;
    private readonly (FieldInfo Field, object[] Keys)[] _tables;
    private readonly string _timers;
    private readonly (int Count, ulong Hash) _keys;

    /// <param name="instance">The instance.</param>
    /// <param name="expected">A state that is probably equal. If it is, its texts need not be written again.</param>
    public InstanceState(ClassInstance instance, InstanceState? expected = null)
    {
        Snapshot = instance.Save();
        _timers = $"[{instance.Timers}]";
        _keys = (instance.Keys.Count, instance.Keys.Hash);
        Class = instance.Class;
        Version = instance.Rules.Version;
        var format = instance.Rules.State.Format!;
        var twin = expected is not null && HasSnapshotOf(expected) ? expected : null;
        var declared = twin?._fields.Select(one => one.Field) ?? FieldsIn(format);
        var fields = declared.Select(field => (field, value: field.GetValue(instance.Value))).ToArray();
        var equal = twin is null ? [] : FieldsInSnapshot(format);
        _fields = new (FieldInfo, string)[fields.Length];
        foreach (var (position, (field, value)) in fields.Index())
        {
            _fields[position] = Array.Exists(equal, stored => stored.Info == field)
                ? twin!._fields[position]
                : (field, GraphWriter.TextOf(value, field.FieldType, format));
        }

        _tables =
        [
            .. from one in fields
               let shape = one.value is null ? null : Shape.TryOf(one.value.GetType()) as CollectionShape
               where shape is { IsUnordered: true }
               select (one.field, shape.ItemsOf(one.value).Select(item => item.Key).ToArray()),
        ];
    }

    public ReplicatedClass Class { get; }

    public HostedVersion Version { get; }

    public byte[] Snapshot { get; }

    /// <summary>The snapshot without the idempotency keys.</summary>
    private ReadOnlySpan<byte> Content
    {
        get
        {
            ReadOnlyMemory<byte> rest = Snapshot;
            if (Version.Number > 0)
                IdempotencyKeys.Skip(ref rest);
            return rest.Span;
        }
    }

    /// <summary>The hashes that servers compare, by their names; none with a user's serializer.</summary>
    private Dictionary<string, ulong> Values => field ??= Load().Survey().Fields
        .Where(one => one.ValueHash is not null && one.Name != ClassInstance.NameOfKeys)
        .ToDictionary(one => one.Name, one => one.ValueHash!.Value);

    /// <summary>Shows two texts from a little before their first difference on.</summary>
    public static string Contrast(string one, string other)
    {
        var start = Math.Max(0, one.AsSpan().CommonPrefixLength(other) - ShownBefore);
        return $"{Excerpt(one)} against {Excerpt(other)}";

        string Excerpt(string text) => (start > 0 ? "…" : "")
            + (text.Length - start > Shown ? $"{text.AsSpan(start, Shown)}…" : text[start..]);
    }

    /// <summary>A new instance from the snapshot.</summary>
    public ClassInstance Load() => Class.Load(Snapshot, Version);

    /// <summary>The hash tables among the fields that list their keys in another order.</summary>
    public FieldInfo[] TablesUnlike(InstanceState other) =>
        [.. _tables.Zip(other._tables).Where(two => !two.First.Keys.SequenceEqual(two.Second.Keys))
            .Select(two => two.First.Field)];

    /// <summary>The fields that differ, also those that are no part of the state.</summary>
    public FieldInfo[] FieldsUnlike(InstanceState other) =>
        [.. _fields.Where((own, position) => own.Text != other._fields[position].Text).Select(own => own.Field)];

    /// <summary>Describes the first part of the state with another value; null if the states are equal.</summary>
    /// <remarks>Like the servers, it ignores which objects are shared.</remarks>
    public string? DifferenceFrom(InstanceState other) => ChangeFrom(other)
        ?? (_keys == other._keys ? null : $"the idempotency keys: {_keys.Count} against {other._keys.Count}");

    /// <summary>Like <see cref="DifferenceFrom"/>, but only for what a method can change.</summary>
    public string? ChangeFrom(InstanceState other) => SpellingUnlike(other) is not { } first ? null
        : Values.Count == 0 || Values.Count != other.Values.Count ? first
        : Values.All(other.Values.Contains) ? null
        : FieldUnlike(other, name => Values.GetValueOrDefault(name) != other.Values.GetValueOrDefault(name)) ?? first;

    /// <summary>Like <see cref="ChangeFrom"/>, but the same objects must be shared, too.</summary>
    public string? SpellingUnlike(InstanceState other)
    {
        if (FieldUnlike(other, counts: _ => true) is { } field)
            return field;
        if (_timers != other._timers)
            return $"the timers: {Contrast(_timers, other._timers)}";
        return Content.SequenceEqual(other.Content)
            ? null
            : "the bytes of the snapshot, which must be equal for equal states";
    }

    private string? FieldUnlike(InstanceState other, Func<string, bool> counts)
    {
        foreach (var (own, theirs) in _fields.Zip(Class == other.Class ? other._fields : []))
        {
            if (own.Text != theirs.Text && !ObjectShape.IsLeftOut(own.Field)
                && counts($"the field {StoredNames.Of(own.Field)}"))
                return $"the field {ObjectShape.NameOf(own.Field)}: {Contrast(own.Text, theirs.Text)}";
        }

        return null;
    }

    private bool HasSnapshotOf(InstanceState other) =>
        Class == other.Class && Version == other.Version && Snapshot.AsSpan().SequenceEqual(other.Snapshot);

    private IEnumerable<FieldInfo> FieldsIn(StoredFormat format) => ObjectShape.FieldsOf(Class.Type)
        .Where(field => Version == Class.Newest || format.Has(Class.Type, StoredNames.Of(field)));

    /// <summary>The fields that equal snapshots prove equal. A user's serializer may forget any field.</summary>
    private StoredField[] FieldsInSnapshot(StoredFormat format) =>
        !Class.HasOwnSerializer && Shape.Of(Class.Type) is ObjectShape shape ? format.LayoutOf(shape).Fields : [];
}
