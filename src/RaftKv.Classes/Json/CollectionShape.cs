using System.Collections;
using System.Reflection;

namespace RaftKv.Classes.Json;

/// <summary>An array or a collection of .NET, which is stored by its items and the name of its comparer.</summary>
internal sealed class CollectionShape : Shape
{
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

    private CollectionShape(Type type)
    {
        Type = type;
        ItemTypes = type.IsArray ? [type.GetElementType()!] : type.GetGenericArguments();
        IsUnordered = IsHashTable(type);
        _add = type.IsArray ? null : type.GetMethod(_addMethods[type.GetGenericTypeDefinition()], ItemTypes);
        _comparer = type.GetProperty("Comparer");
        _defaultComparer = _comparer?.GetValue(Activator.CreateInstance(type));
    }

    /// <summary>The type of a restored collection.</summary>
    public Type Type { get; }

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
            return new CollectionShape(typeof(List<>).MakeGenericType(type.GetGenericArguments()));
        return _addMethods.ContainsKey(definition) ? new CollectionShape(type) : null;
    }

    public static bool IsHashTable(Type type) => type.IsGenericType
        && type.GetGenericTypeDefinition() is var generic
        && (generic == typeof(Dictionary<,>) || generic == typeof(HashSet<>));

    /// <summary>The items in the order for <see cref="Add"/>. Only those of a dictionary have values.</summary>
    public List<DictionaryEntry> ItemsOf(object collection)
    {
        var items = new List<DictionaryEntry>();
        if (ItemTypes.Length == 2)
        {
            foreach (DictionaryEntry entry in (IDictionary)collection)
                items.Add(entry);
        }
        else
        {
            foreach (var item in (IEnumerable)collection)
                items.Add(new DictionaryEntry(item, null));
        }

        if (_add?.Name == "Push")
            items.Reverse();
        return items;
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

    /// <summary>Adds an item, or a key and its value.</summary>
    public void Add(object collection, int position, object?[] item)
    {
        if (_add is null)
            ((Array)collection).SetValue(item[0], position);
        else
            _add.Invoke(collection, BindingFlags.DoNotWrapExceptions, null, item, null);
    }
}
