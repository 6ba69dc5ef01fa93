using System.Globalization;
using RaftKv.Classes;
using RaftKv.Classes.Json;
using RaftKv.KeyValue;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Checks;

/// <summary>
/// Replaces one value in the arguments of a call by a missing, empty, extreme or very long one, or by one at a constant
/// of its method.
/// </summary>
internal sealed class AwkwardArguments(IDecisions choose, IReadOnlyList<object> constants)
{
    private const int LongText = 20_000;
    private const int LongList = 300;

    /// <returns>Null if the call has no argument, or if the client or the leader would refuse the new one.</returns>
    public KvRequest? Vary(ReplicatedClass replicated, KvRequest call)
    {
        var method = replicated.MethodOf(call);
        var arguments = method.ArgumentsOf(call, replicated.Rules);
        if (arguments.Length == 0)
            return null;
        var position = choose.Choose("argument", arguments.Length);
        try
        {
            arguments[position] = Vary(arguments[position], method.Parameters[position].ParameterType);
            var varied = method.Encode(arguments, replicated.Rules);
            return replicated.WhyUnknown(varied, replicated.Newest) is null ? varied : null;
        }
        catch (Exception impossible) when (!LocalFailures.Include(impossible))
        {
            return null;
        }
    }

    private static object?[] ValuesOf(Type type, object usual)
    {
        if (type == typeof(string))
            return ["", " ", "İi\0\"\n😀", "\ud800", new string('x', LongText)];
        if (type == typeof(byte[]))
            return [Array.Empty<byte>(), new byte[LongText]];
        if (type.IsEnum)
            return [Enum.ToObject(type, 0), Enum.ToObject(type, -1)];
        if (!type.IsValueType)
            return [usual];
        string[] extremes = ["MinValue", "MaxValue", "NaN", "PositiveInfinity"];
        object[] negative = [-1, -1L, (short)-1, -0.5, -0.5f, -0.5m, TimeSpan.FromSeconds(-1)];
        return
        [
            Activator.CreateInstance(type), .. negative.Where(type.IsInstanceOfType),
            .. extremes.Select(name => type.GetField(name)?.GetValue(null) ?? type.GetProperty(name)?.GetValue(null))
                .OfType<object>(),
        ];
    }

    /// <summary>A limit may hold for its own number, or only beyond it.</summary>
    private static object? Near(object constant, int distance, LeafShape leaf)
    {
        if (constant is not decimal number)
            return leaf.Type == typeof(string) ? constant : null;
        try
        {
            number += distance;
            return leaf switch
            {
                NumberShape other => other.From(number),
                EnumShape => Enum.IsDefined(leaf.Type, Enum.ToObject(leaf.Type, (long)number))
                    ? Enum.ToObject(leaf.Type, (long)number)
                    : null,
                _ when Type.GetTypeCode(leaf.Type) is >= TypeCode.SByte and <= TypeCode.Decimal =>
                    Convert.ChangeType(number, leaf.Type, CultureInfo.InvariantCulture),
                _ => null,
            };
        }
        catch (OverflowException)
        {
            return null;
        }
    }

    private object? VaryLeaf(object value, LeafShape leaf)
    {
        object[] near =
            [.. constants.SelectMany(one => Enumerable.Range(-1, 3).Select(by => Near(one, by, leaf)))
                .OfType<object>().Distinct()];
        return near.Length > 0 && choose.Choose("constant", 2) == 1 ? Pick(near) : Pick(ValuesOf(leaf.Type, value));
    }

    private object? Vary(object? value, Type type)
    {
        // JSON with a missing property gives null, whatever the type declares.
        var mayBeNull = !type.IsValueType || Nullable.GetUnderlyingType(type) is not null;
        value ??= SampleValues.Of(type, SampleSize.One);
        if (value is null || (mayBeNull && choose.Choose("missing", 4) == 0))
            return null;
        switch (Shape.TryOf(type))
        {
            case LeafShape leaf:
                return VaryLeaf(value, leaf);
            case UnionShape union:
                // An empty union is as easy to send as null.
                return union.CaseOf(value) is var (_, ofCase, content) ? union.With(Vary(content, ofCase)) : value;
            case CollectionShape shape:
                return shape.With(VaryItems(value, shape));
            case ObjectShape declared when declared.ShapeOf(value).Fields is [_, ..] fields:
                var field = Pick(fields);
                field.Info.SetValue(value, Vary(field.Info.GetValue(value), field.Type));
                return value;
            default:
                return value;
        }
    }

    private object?[][] VaryItems(object collection, CollectionShape shape)
    {
        var width = shape.ItemTypes.Length;
        object?[][] items = [.. shape.ItemsOf(collection).Select(item => new[] { item.Key, item.Value }[..width])];
        var change = choose.Choose("items", 3);
        if (items.Length == 0 || change == 0)
            return [];
        if (change == 1)
            return [.. Enumerable.Repeat(items[0], LongList)];
        var part = choose.Choose("key or value", width);
        items[^1][part] = Vary(items[^1][part], shape.ItemTypes[part]);
        return items;
    }

    private T Pick<T>(T[] values) => values[choose.Choose("value", values.Length)];
}
