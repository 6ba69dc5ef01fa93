namespace RaftKv.Classes.Json;

/// <summary>
/// Finds an enum member or a derived type that a newer version lacks, among the values that a
/// <see cref="GraphWriter"/> writes.
/// </summary>
/// <param name="newer">The format of that version.</param>
internal sealed class RemovedCases(StoredFormat newer)
{
    /// <summary>The first one and its place; <see langword="null"/> if there was none.</summary>
    public string? Found { get; private set; }

    /// <summary>Whether the newer version keeps the value of a field.</summary>
    public bool Keeps(ObjectShape shape, StoredField field) => newer.Has(shape.Type, field.Name);

    public void Visit(object value, Shape declared, StoredFormat format, List<string> path)
    {
        if (Found is not null)
            return;
        var name = declared switch
        {
            EnumShape members => members.NamesOf(value, format).FirstOrDefault(one => !newer.Has(members.Type, one)),
            ObjectShape root when root.ShapeOf(value) is var shape && shape != root
                && !newer.Has(root.Type, shape.Name) => shape.Name,
            UnionShape union when union.CaseOf(value) is var (ofCase, _, _) && !newer.Has(union.Type, ofCase) => ofCase,
            _ => null,
        };
        if (name is not null)
            Found = $"the field {string.Join('.', path.Take(10))} holds {Shape.NameOf(declared.Type)}.{name}";
    }
}
