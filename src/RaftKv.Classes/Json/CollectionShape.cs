using System.Collections;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace RaftKv.Classes.Json;

/// <summary>An array or a collection of .NET, which is stored by its items and the name of its comparer.</summary>
internal sealed class CollectionShape : Shape
{
    public const string SortsByCulture =
        "strings are sorted by culture, which differs between machines; pass StringComparer.Ordinal";

    /// <summary>The memory of a collection beside its items.</summary>
    public const int EmptyBytes = 80;

    /// <summary>The memory of an item's place in a hash table, a tree or a linked list.</summary>
    private const int NodeBytes = 32;

    private static readonly Dictionary<string, object> _comparers = new()
    {
        [nameof(StringComparer.Ordinal)] = StringComparer.Ordinal,
        [nameof(StringComparer.OrdinalIgnoreCase)] = StringComparer.OrdinalIgnoreCase,
    };

    private static readonly Type[] _listInterfaces =
        [typeof(IEnumerable<>), typeof(IReadOnlyCollection<>), typeof(IReadOnlyList<>), typeof(IList<>)];

    private static readonly Dictionary<Type, string> _addMethods = new()
    {
        [typeof(List<>)] = "Add",
        [typeof(HashSet<>)] = "Add",
        [typeof(SortedSet<>)] = "Add",
        [typeof(Dictionary<,>)] = "Add",
        [typeof(SortedDictionary<,>)] = "Add",
        [typeof(SortedList<,>)] = "Add",
        [typeof(OrderedDictionary<,>)] = "Add",
        [typeof(LinkedList<>)] = "AddLast",
        [typeof(Queue<>)] = "Enqueue",
        [typeof(Stack<>)] = "Push",
    };

    private readonly MethodInfo? _add;
    private readonly PropertyInfo? _comparer;
    private readonly object? _defaultComparer;
    private readonly Type _declared;

    private CollectionShape(Type type, Type? declared = null)
        : base(type)
    {
        _declared = declared ?? type;
        ItemTypes = type.IsArray ? [type.GetElementType()!] : type.GetGenericArguments();
        IsUnordered = IsHashTable(type);
        _add = type.IsArray ? null : type.GetMethod(_addMethods[type.GetGenericTypeDefinition()], ItemTypes);
        _comparer = type.GetProperty("Comparer");
        _defaultComparer = _comparer?.GetValue(Activator.CreateInstance(type));
        Kind = type.IsArray ? nameof(Array) : type.Name.Split('`')[0];
        SortsText = _defaultComparer is IComparer && HasText(ItemTypes[0]);
        ItemBytes = ItemTypes.Sum(item => RuntimeHelpers.SizeOf(item.TypeHandle));
        if (!type.IsArray)
            ItemBytes += _comparer is not null || Kind == nameof(LinkedList<>) ? NodeBytes : ItemBytes / 2;
    }

    /// <summary>The name of the type without its arguments.</summary>
    public string Kind { get; }

    /// <summary>Whether the default comparer sorts the items by the machine's culture.</summary>
    public bool SortsText { get; }

    /// <summary>The memory for each item, with the spare capacity.</summary>
    public int ItemBytes { get; }

    /// <summary>The type of the items, or the types of the keys and the values.</summary>
    public Type[] ItemTypes { get; }

    /// <summary>Whether equal collections may list their items in different orders.</summary>
    public bool IsUnordered { get; }

    /// <summary>Whether <see cref="Add"/> calls methods of the keys, which may read any of their fields.</summary>
    public bool ComparesObjects => _comparer is not null && Of(ItemTypes[0]) is not LeafShape;

    protected override IEnumerable<(string Field, Type Type)> Parts => ItemTypes.Select(type => ("", type));

    /// <returns><see langword="null"/> if the type is no collection that can be stored.</returns>
    public static CollectionShape? TryCreate(Type type)
    {
        if (!type.IsGenericType)
            return type.IsSZArray ? new CollectionShape(type) : null;
        var definition = type.GetGenericTypeDefinition();
        if (_listInterfaces.Contains(definition))
            return new CollectionShape(typeof(List<>).MakeGenericType(type.GetGenericArguments()), type);
        return _addMethods.ContainsKey(definition) ? new CollectionShape(type) : null;
    }

    public static bool IsHashTable(Type type) => type.IsGenericType
        && type.GetGenericTypeDefinition() is var generic
        && (generic == typeof(Dictionary<,>) || generic == typeof(HashSet<>));

    /// <summary>The items in the order for <see cref="Add"/>. Only those of a dictionary have values.</summary>
    public IEnumerable<DictionaryEntry> ItemsOf(object collection)
    {
        if (ItemTypes.Length == 2)
        {
            foreach (DictionaryEntry entry in (IDictionary)collection)
                yield return entry;
            yield break;
        }

        var items = ((IEnumerable)collection).Cast<object>();
        foreach (var item in _add?.Name == "Push" ? items.Reverse() : items)
            yield return new DictionaryEntry(item, null);
    }

    /// <summary>The shape of a collection in a field of this type.</summary>
    /// <exception cref="NotSupportedException">It would come back as something else.</exception>
    public CollectionShape ShapeOf(object collection)
    {
        var type = collection.GetType();
        // The compiler makes an immutable list of a collection expression.
        if (type == Type || type.Name.StartsWith("<>z__ReadOnly", StringComparison.Ordinal))
            return this;
        return TryOf(type) is CollectionShape actual && actual.ItemTypes.SequenceEqual(ItemTypes)
            ? actual
            : throw new NotSupportedException(
                $"a {NameOf(type)} is a view, or would come back as another type; store a copy of its items");
    }

    /// <summary>The shape with a <see cref="Kind"/>, if a field of this type can have it.</summary>
    public CollectionShape OfKind(string kind)
    {
        var type = kind == nameof(Array)
            ? ItemTypes[0].MakeArrayType()
            : _addMethods.Keys.Single(one => one.Name == $"{kind}`{ItemTypes.Length}").MakeGenericType(ItemTypes);
        return type.IsAssignableTo(_declared) ? (CollectionShape)Of(type) : this;
    }

    /// <summary>The name of a collection's comparer; <see langword="null"/> for the default one.</summary>
    /// <exception cref="NotSupportedException">The comparer cannot be stored.</exception>
    public string? ComparerOf(object collection)
    {
        var comparer = _comparer?.GetValue(collection);
        if (Equals(comparer, _defaultComparer))
            return null;
        return _comparers.FirstOrDefault(known => known.Value.Equals(comparer)).Key ?? throw new NotSupportedException(
            "the default serializer can store no comparer but StringComparer.Ordinal and OrdinalIgnoreCase");
    }

    public object Create(int count, string? comparer)
    {
        if (Type.IsArray)
            return Array.CreateInstanceFromArrayType(Type, count);
        return Activator.CreateInstance(Type, comparer is null ? [] : [_comparers[comparer]])!;
    }

    /// <summary>Creates a collection of some items, each as for <see cref="Add"/>.</summary>
    public object With(IReadOnlyList<object?[]> items)
    {
        var isOrdinal = SortsText && ItemTypes[0] == typeof(string);
        var collection = Create(items.Count, isOrdinal ? nameof(StringComparer.Ordinal) : null);
        foreach (var (position, item) in items.Index())
            Add(collection, position, item);
        return collection;
    }

    /// <summary>Adds an item, or a key and its value.</summary>
    /// <returns><see langword="false"/> if a set has an equal item.</returns>
    public bool Add(object collection, int position, object?[] item)
    {
        if (_add is not null)
            return _add.Invoke(collection, BindingFlags.DoNotWrapExceptions, null, item, null) is not false;
        ((Array)collection).SetValue(item[0], position);
        return true;
    }

    private static bool HasText(Type key) =>
        key == typeof(string) || (IsOfFramework(key) && key.GetGenericArguments().Any(HasText));
}
