using System.Reflection;
using RaftKv.Classes;
using RaftKv.Classes.Json;

namespace RaftKv.Sim.Checks;

/// <summary>An instance at one moment: its snapshot, and each field as text, whatever its serializer is.</summary>
internal sealed class InstanceState
{
    private const int ShownBefore = 30;
    private const int Shown = 90;

    private readonly (FieldInfo Field, string Text)[] _fields;

    public InstanceState(ReplicatedClass.Instance instance)
    {
        Snapshot = instance.Save();
        _fields =
        [
            .. ObjectShape.FieldsOf(instance.Value.GetType())
                .Select(field => (field, GraphWriter.TextOf(field.GetValue(instance.Value), field.FieldType))),
        ];
    }

    public byte[] Snapshot { get; }

    /// <summary>Shows two texts from a little before their first difference on.</summary>
    public static string Contrast(string one, string other)
    {
        var start = Math.Max(0, one.AsSpan().CommonPrefixLength(other) - ShownBefore);
        return $"{Excerpt(one)} against {Excerpt(other)}";

        string Excerpt(string text) => (start > 0 ? "…" : "")
            + (text.Length - start > Shown ? $"{text.AsSpan(start, Shown)}…" : text[start..]);
    }

    /// <summary>The fields that differ, also those that are no part of the state.</summary>
    public FieldInfo[] FieldsUnlike(InstanceState other) =>
        [.. _fields.Where((own, position) => own.Text != other._fields[position].Text).Select(own => own.Field)];

    /// <summary>Describes the first field of the state that differs; null if the states are equal.</summary>
    public string? DifferenceFrom(InstanceState other)
    {
        foreach (var (own, theirs) in _fields.Zip(other._fields))
        {
            if (own.Text != theirs.Text && !ObjectShape.IsLeftOut(own.Field))
                return $"the field {ObjectShape.NameOf(own.Field)}: {Contrast(own.Text, theirs.Text)}";
        }

        return Snapshot.AsSpan().SequenceEqual(other.Snapshot)
            ? null
            : "the bytes of the snapshot, which must be equal for equal states";
    }
}
