using System.Runtime.CompilerServices;

namespace RaftKv.Classes.Json;

/// <summary>The sizes of <see cref="SampleValues"/>.</summary>
internal enum SampleSize
{
    One,
    Empty,
    Large,
}

/// <summary>Makes up values of any type, to find out whether a constructor's work depends on its arguments.</summary>
internal static class SampleValues
{
    private const int MaxDepth = 3;

    /// <returns><see langword="null"/> if the type cannot be stored.</returns>
    public static object? Of(Type type, SampleSize size, int depth = 0)
    {
        switch (Shape.TryOf(type))
        {
            case EnumShape shape:
                return Enum.ToObject(shape.Type, (int)size);
            case NumberShape shape:
                return shape.From((int)size);
            case UnionShape { Cases: { Count: > 0 } cases } shape when depth < MaxDepth:
                return shape.With(Of(cases.GetValueAtIndex((int)size % cases.Count), size, depth + 1));
            case LeafShape shape:
                return LeafOf(shape.Type, size switch { SampleSize.Empty => 0, SampleSize.One => 1, _ => 127 });
            case CollectionShape shape when depth < MaxDepth:
                var item = Array.ConvertAll(shape.ItemTypes, part => Of(part, size, depth + 1));
                return shape.With(size == SampleSize.Empty || item[0] is null ? [] : [item]);
            case ObjectShape { Type.IsAbstract: true, Subtypes: [_, ..] subtypes }:
                return Of(subtypes[(int)size % subtypes.Length], size, depth);
            case ObjectShape { Type.IsAbstract: false } shape when depth < MaxDepth:
                var value = RuntimeHelpers.GetUninitializedObject(shape.Type);
                foreach (var field in shape.Fields)
                    field.Info.SetValue(value, Of(field.Type, size, depth + 1));
                return value;
            default:
                return null;
        }
    }

    private static object LeafOf(Type type, int number)
    {
        object[] special =
        [
            new string('a', number), new byte[number], (Int128)number, (UInt128)number, new Version(number, 0),
            new Guid(number, 0, 0, new byte[8]), new Uri($"urn:sample:{number}"), DateTime.UnixEpoch.AddYears(number),
            DateTimeOffset.UnixEpoch.AddYears(number), DateOnly.FromDayNumber(number), new TimeOnly(number),
            TimeSpan.FromHours(number), new ReadOnlyMemory<byte>(new byte[number]),
        ];
        return Array.Find(special, type.IsInstanceOfType) ?? Convert.ChangeType(number, type, null);
    }
}
