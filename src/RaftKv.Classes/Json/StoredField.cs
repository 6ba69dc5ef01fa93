using System.Reflection;
using System.Text;

namespace RaftKv.Classes.Json;

/// <summary>A field of an <see cref="ObjectShape"/>.</summary>
internal sealed class StoredField(FieldInfo info)
{
    private readonly string _parameterName = ObjectShape.NameOf(info).TrimStart('_');

    public FieldInfo Info => info;

    public Type Type => info.FieldType;

    /// <summary>The stored name.</summary>
    public string Name { get; } = StoredNames.Of(info);

    public byte[] Utf8Name => field ??= Encoding.UTF8.GetBytes(Name);

    public string TextIn(object owner) => GraphWriter.TextOf(info.GetValue(owner), Type);

    /// <summary>Whether a constructor's parameter has the name and the type of this field.</summary>
    public bool IsSetBy(ParameterInfo parameter) =>
        parameter.ParameterType == Type && _parameterName.Equals(parameter.Name, StringComparison.OrdinalIgnoreCase);
}
