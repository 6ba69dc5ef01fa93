using System.Reflection;

namespace RaftKv.Classes.Json;

/// <summary>Finds the types that a class with a version must not use, because a snapshot would change them.</summary>
internal static class ExactTypes
{
    /// <param name="type">The declared type.</param>
    /// <param name="use">What its values are stored for.</param>
    /// <param name="ofClass">The assembly of the replicated class.</param>
    /// <exception cref="NotSupportedException">The type cannot be stored exactly.</exception>
    public static void Require(Type type, StoredUse use, Assembly ofClass)
    {
        if (use == StoredUse.State && DefinitionOf(type) == typeof(IEnumerable<>))
            throw new NotSupportedException("an IEnumerable may be a view or a query; store a list");
        if (Shape.Of(type) is CollectionShape { SortsText: true } sorted && sorted.KeyType != typeof(string))
            throw new NotSupportedException("tuples sort their strings by culture; use a key that compares ordinally");
        if (Shape.Of(type) is not ObjectShape shape)
            return;
        shape.RequireExact();
        if (!shape.Type.IsSealed)
            RequireSubtypes(shape, ofClass);
        if (use == StoredUse.State && !shape.Type.IsAbstract)
            RequireInitialCollections(shape);
    }

    private static void RequireSubtypes(ObjectShape shape, Assembly ofClass)
    {
        foreach (var other in shape.Type.Assembly.GetTypes().Union(ofClass.GetTypes()).Where(one => !one.IsAbstract))
        {
            if (other.ContainsGenericParameters && Derives(other, DefinitionOf(shape.Type)))
                throw new NotSupportedException($"the derived type {Shape.NameOf(other)} is generic");
            if (other.IsAssignableTo(shape.Type) && other.Assembly != shape.Type.Assembly)
                throw new NotSupportedException($"the derived type {other.Name} is not in the assembly of its base");
        }

        foreach (var subtype in shape.Subtypes)
            shape.Subtype(StoredNames.Of(subtype));
    }

    /// <summary>Only an object shows the comparers and the views that its constructor creates.</summary>
    private static void RequireInitialCollections(ObjectShape shape)
    {
        var collections = Array.FindAll(shape.Fields, field => Shape.TryOf(field.Type) is CollectionShape);
        if (collections.Length == 0 || shape.InitialValues.Sample is not { } sample)
            return;
        foreach (var field in collections)
        {
            if (field.Info.GetValue(sample) is not { } value)
                continue;
            try
            {
                var actual = ((CollectionShape)Shape.Of(field.Type)).ShapeOf(value);
                if (actual.ComparerOf(value) is null && actual.SortsText)
                    throw new NotSupportedException(CollectionShape.SortsByCulture);
            }
            catch (NotSupportedException problem)
            {
                throw new NotSupportedException($"in {field.Name}, {problem.Message}");
            }
        }
    }

    private static bool Derives(Type type, Type definition) =>
        ObjectShape.AncestryOf(type).Skip(1).Concat(type.GetInterfaces()).Any(one => DefinitionOf(one) == definition);

    private static Type DefinitionOf(Type type) => type.IsGenericType ? type.GetGenericTypeDefinition() : type;
}
