using System.Reflection;

namespace RaftKv.Classes.Json;

/// <summary>
/// Finds the initial values of the fields that stored bytes lack. C# compiles initializers into the constructors, so
/// this runs those with several arguments. A field has an initial value if all runs agree on it.
/// </summary>
internal sealed class InitialValues
{
    private readonly ObjectShape _shape;
    private readonly ConstructorInfo[] _constructors;
    private readonly List<(ConstructorInfo Constructor, SampleSize Size, object Value)> _samples = [];
    private readonly Dictionary<StoredField, string[]> _texts = [];

    public InitialValues(ObjectShape shape)
    {
        _shape = shape;
        _constructors = shape.Constructor is { } plain
            ? [plain]
            : [.. shape.Type.GetConstructors(ObjectShape.Own).Where(IsNoCopy).OrderBy(one => one.MetadataToken)];
        foreach (var constructor in _constructors)
        {
            foreach (var size in Enum.GetValues<SampleSize>())
            {
                using var context = CallContext.ForSample((int)size);
                if (TryConstruct(constructor, parameter => SampleOf(parameter, size)) is { } sample)
                    _samples.Add((constructor, size, sample));
            }
        }

        foreach (var field in shape.Fields.Concat(shape.LeftOut))
            _texts[field] = [.. _samples.Select(sample => field.TextIn(sample.Value)).Distinct()];
    }

    /// <summary>A new object from made-up arguments; <see langword="null"/> if the constructors accept none.</summary>
    public object? Sample => _samples is [var (constructor, size, _), ..]
        ? TryConstruct(constructor, parameter => SampleOf(parameter, size))
        : null;

    /// <summary>Whether new objects are known to differ in a field.</summary>
    public bool Varies(StoredField field) => _texts[field].Length > 1;

    /// <summary>Whether new objects are known to agree in a field.</summary>
    public bool IsConstant(StoredField field) => _texts[field].Length == 1;

    public bool IsInitial(StoredField field, object value) => _texts[field] is [var only]
        && only == field.TextIn(value);

    public InvalidDataException Refusal(StoredField field) => new(
        $"the new field {Shape.NameOf(_shape.Type)}.{field.Name} has no initial value that is the same for every "
        + "object; give it a constant one, and let a command set it");

    /// <summary>Sets the fields of an object that were not stored, if they have initial values.</summary>
    /// <param name="value">The object, with its stored fields.</param>
    /// <param name="missing">The other fields.</param>
    /// <param name="seen">The values that earlier objects of the same snapshot have got.</param>
    /// <returns>The fields without an initial value.</returns>
    public List<StoredField> Complete(object value, List<StoredField> missing, Dictionary<StoredField, string> seen)
    {
        if (_shape.Constructor is not null || _constructors.Length == 0)
            return missing.FindAll(Varies);
        if ((Like(value, missing, SampleSize.One) ?? Sample) is not { } donor)
            return missing;
        var varying = new List<StoredField>();
        foreach (var field in missing)
        {
            if (!seen.TryGetValue(field, out var expected))
            {
                expected = _texts[field].FirstOrDefault()
                    ?? field.TextIn(Like(value, missing, SampleSize.Large) ?? donor);
                seen.Add(field, expected);
            }

            if (Varies(field) || field.TextIn(donor) != expected)
                varying.Add(field);
            else
                field.Info.SetValue(value, field.Info.GetValue(donor));
        }

        return varying;
    }

    private static object? SampleOf(ParameterInfo parameter, SampleSize size) =>
        parameter.HasDefaultValue ? Type.Missing : SampleValues.Of(parameter.ParameterType, size);

    private static object? TryConstruct(ConstructorInfo constructor, Converter<ParameterInfo, object?> argumentOf)
    {
        using var context = CallContext.ForReading();
        try
        {
            return constructor.Invoke(Array.ConvertAll(constructor.GetParameters(), argumentOf));
        }
        catch (Exception refusal) when (!LocalFailures.Include(refusal))
        {
            return null;
        }
    }

    private bool IsNoCopy(ConstructorInfo constructor) => constructor.GetParameters() is not [var only]
        || only.ParameterType != _shape.Type || _shape.Type.GetMethod("<Clone>$") is null;

    /// <summary>
    /// Creates an object from the values of a stored one, which pass the constructor's checks. It passes on only
    /// immutable values, because a constructor may change its arguments.
    /// </summary>
    private object? Like(object value, List<StoredField> missing, SampleSize size)
    {
        return _constructors.Select(one => TryConstruct(one, ArgumentOf)).FirstOrDefault(made => made is not null);

        object? ArgumentOf(ParameterInfo parameter) =>
            Array.Find(_shape.Fields, field => field.IsSetBy(parameter)) is { } own && !missing.Contains(own)
            && Shape.TryOf(own.Type) is LeafShape { Type.IsArray: false }
                ? own.Info.GetValue(value)
                : SampleOf(parameter, size);
    }
}
