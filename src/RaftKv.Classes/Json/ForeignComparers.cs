using System.Collections.ObjectModel;
using System.Reflection;

namespace RaftKv.Classes.Json;

/// <summary>Finds the comparer of a set or a dictionary that is stored as a copy of its items.</summary>
internal static class ForeignComparers
{
    /// <returns><see langword="null"/> if it has the default one, or shows none.</returns>
    public static object? Of(object collection, Type key)
    {
        var type = collection.GetType();
        foreach (var wrapper in ObjectShape.AncestryOf(type).Where(one => one.IsGenericType))
        {
            var definition = wrapper.GetGenericTypeDefinition();
            var inner = definition == typeof(ReadOnlySet<>) ? "Set"
                : definition == typeof(ReadOnlyDictionary<,>) ? "Dictionary"
                : null;
            if (inner is not null)
                return Of(wrapper.GetProperty(inner, ObjectShape.Own)!.GetValue(collection)!, key);
        }

        var comparer = Array.Find(
            type.GetProperties(BindingFlags.Instance | BindingFlags.Public),
            property => property.Name is "Comparer" or "KeyComparer")?.GetValue(collection);
        return comparer is null || IsDefault(typeof(EqualityComparer<>)) || IsDefault(typeof(Comparer<>))
            || comparer == (object)StringComparer.Ordinal
                ? null
                : comparer;

        bool IsDefault(Type definition) =>
            comparer.Equals(definition.MakeGenericType(key).GetProperty("Default")!.GetValue(null));
    }
}
