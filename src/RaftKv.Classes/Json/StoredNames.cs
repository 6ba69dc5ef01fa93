using System.Reflection;

namespace RaftKv.Classes.Json;

/// <summary>The names of a user's types and members in snapshots and calls.</summary>
internal static class StoredNames
{
    public static string Of(MemberInfo member) => member.GetCustomAttribute<StoredAsAttribute>()?.Name ?? member.Name;

    /// <summary>The attribute may also stand on the property or parameter for which a field was generated.</summary>
    public static string Of(FieldInfo field)
    {
        var name = ObjectShape.NameOf(field);
        var renamed = field.GetCustomAttribute<StoredAsAttribute>();
        if (renamed is not null || name == field.Name)
            return renamed?.Name ?? name;
        var owner = field.DeclaringType!;
        var ofProperties = owner.GetProperties(ObjectShape.Own).Where(property => property.Name == name)
            .SelectMany(property => property.GetCustomAttributes<StoredAsAttribute>());
        var ofParameters = owner.GetConstructors(ObjectShape.Own).SelectMany(one => one.GetParameters())
            .Where(parameter => parameter.Name == name)
            .SelectMany(parameter => parameter.GetCustomAttributes<StoredAsAttribute>());
        return ofProperties.Concat(ofParameters).FirstOrDefault()?.Name ?? name;
    }

    public static HashSet<string> RemovedFrom(Type type) =>
        [.. type.GetCustomAttributes<RemovedAttribute>().SelectMany(removed => removed.Names)];
}
