using RaftKv.Classes.Json;
using RaftKv.KeyValue;
using Members = System.Collections.Generic.Dictionary<string, string>;

namespace RaftKv.Classes;

/// <summary>
/// Checks that the code of the version in force could read a call that this code has read. Only a leader does that,
/// before the call enters the log, so these rules change no result.
/// </summary>
internal sealed class CallAdmission(ClassSchema code, Dictionary<string, Members> schema, ClassRules rules)
{
    private readonly Members? _ranges = schema.GetValueOrDefault(ClassSchema.Ranges);
    private readonly StoredFormat _format = rules.Arguments.Format!;
    private readonly HashSet<object> _visited = new(ReferenceEqualityComparer.Instance);

    /// <exception cref="InvalidDataException">It could not; the message names the member.</exception>
    public void Require(ClassMethod command, KvRequest call)
    {
        using var context = CallContext.ForReading();
        foreach (var (bytes, parameter) in StoredCalls.ArgumentsOf(call).Zip(command.Parameters))
        {
            List<DecodedObject> objects = [];
            var value = GraphReader.Decode(bytes, parameter.ParameterType, _format, objects);
            RequireValue(value, parameter.ParameterType, ClassSchema.PlaceOf(command, parameter.Position));
            foreach (var read in objects.Where(one => !Shape.IsOfFramework(one.Shape.Type)))
                RequireFields(read);
        }
    }

    private void RequireFields(DecodedObject read)
    {
        var shape = read.Shape;
        foreach (var field in shape.Fields.Where(one => read.Names.Contains(one.Name)))
            RequireValue(field.Info.GetValue(read.Value), field.Type, code.PlaceOf(shape.Type, field.Name));
        // A newer client leaves out a removed field. The older code needs it, unless it has an initial value.
        foreach (var name in shape.Removed.Where(one => !read.Names.Contains(one)))
        {
            var isConstant = Array.Find(shape.Fields, one => one.Name == name) is { } kept
                && shape.InitialValues.IsConstant(kept);
            if (!isConstant && code.HasField(schema, shape.Type, name))
                throw new InvalidDataException($"version {rules.Number} needs {Shape.NameOf(shape.Type)}.{name}");
        }
    }

    private void RequireValue(object? value, Type type, string place)
    {
        if (_ranges is not null && !code.ArgumentRanges.Allows(_ranges.GetValueOrDefault(place, ""), place, value))
        {
            throw new InvalidDataException(
                $"version {rules.Number} does not take {value ?? "null"} in {place}; that needs a higher version");
        }

        if (value is null)
            return;
        switch (Shape.Of(type))
        {
            // Flags without a name are a number, which the reader does not check.
            case EnumShape flags when flags.UnknownFlagOf(value, _format) is { } flag:
                throw _format.Lacks(flags.Type, $"member {flag}");
            case UnionShape union when union.CaseOf(value) is var (name, ofCase, content):
                RequireValue(content, ofCase, code.PlaceOf(union.Type, name));
                break;
            case CollectionShape declared when _visited.Add(value):
                RequireItems(declared.ShapeOf(value, mayCopy: true), value, place);
                break;
            case ObjectShape tuple when Shape.IsOfFramework(tuple.Type):
                foreach (var (position, field) in tuple.Fields.Index())
                    RequireValue(field.Info.GetValue(value), field.Type, ArgumentRanges.PlaceOfPart(place, position));
                break;
        }
    }

    private void RequireItems(CollectionShape shape, object collection, string place)
    {
        if (shape is ImmutableShape immutable && immutable.IsDefault(collection))
            return;
        foreach (var (position, type) in shape.ItemTypes.Index())
        {
            var part = ArgumentRanges.PlaceOfPart(place, position);
            foreach (var item in shape.ItemsOf(collection))
                RequireValue(position == 0 ? item.Key : item.Value, type, part);
        }
    }
}
