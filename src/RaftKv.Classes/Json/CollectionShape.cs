using System.Collections;
using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace RaftKv.Classes.Json;

/// <summary>An array or a collection of .NET, which is stored by its items and the name of its comparer.</summary>
internal class CollectionShape : Shape
{
    public const string SortsByCulture =
        "strings are sorted by culture, which differs between machines; pass StringComparer.Ordinal";

    public const string KnowsNoOtherComparer =
        "the default serializer can store no comparer but StringComparer.Ordinal and OrdinalIgnoreCase";

    /// <summary>The memory of a collection beside its items.</summary>
    public const int EmptyBytes = 80;

    /// <summary>The memory of an item's place in a hash table, a tree or a linked list.</summary>
    private const int NodeBytes = 32;

    protected static readonly Dictionary<string, object> Comparers = new()
    {
        [nameof(StringComparer.Ordinal)] = StringComparer.Ordinal,
        [nameof(StringComparer.OrdinalIgnoreCase)] = StringComparer.OrdinalIgnoreCase,
    };

    private static readonly Type[] _listInterfaces =
        [typeof(IEnumerable<>), typeof(IReadOnlyCollection<>), typeof(IReadOnlyList<>), typeof(IList<>)];

    /// <summary>The interfaces that need a version, each with the type that needs no name behind it.</summary>
    private static readonly Dictionary<Type, Type> _otherInterfaces = new()
    {
        [typeof(ICollection<>)] = typeof(List<>),
        [typeof(ISet<>)] = typeof(HashSet<>),
        [typeof(IReadOnlySet<>)] = typeof(HashSet<>),
        [typeof(IDictionary<,>)] = typeof(Dictionary<,>),
        [typeof(IReadOnlyDictionary<,>)] = typeof(Dictionary<,>),
        [typeof(IImmutableList<>)] = typeof(ImmutableList<>),
        [typeof(IImmutableQueue<>)] = typeof(ImmutableQueue<>),
        [typeof(IImmutableStack<>)] = typeof(ImmutableStack<>),
        [typeof(IImmutableSet<>)] = typeof(ImmutableHashSet<>),
        [typeof(IImmutableDictionary<,>)] = typeof(ImmutableDictionary<,>),
    };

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
        [typeof(PriorityQueue<,>)] = "Enqueue",
    };

    private readonly MethodInfo? _add;
    private readonly PropertyInfo? _comparer;
    private readonly PropertyInfo? _heapItems;
    private readonly object? _defaultComparer;
    private readonly Type _declared;

    protected CollectionShape(Type type, Type declared)
        : base(type)
    {
        _declared = declared;
        ItemTypes = type.IsArray ? [type.GetElementType()!] : type.GetGenericArguments();
        IsUnordered = IsHashTable(type);
        var isImmutable = this is ImmutableShape;
        if (!type.IsArray && !isImmutable)
            _add = type.GetMethod(_addMethods[type.GetGenericTypeDefinition()], ItemTypes);
        _comparer = type.GetProperty(isImmutable && !IsFrozen(type) ? "KeyComparer" : "Comparer");
        _heapItems = type.GetProperty(nameof(PriorityQueue<,>.UnorderedItems));
        _defaultComparer =
            _comparer?.GetValue(isImmutable ? ImmutableShape.EmptyOf(type) : Activator.CreateInstance(type));
        Kind = type.IsArray ? nameof(Array) : type.Name.Split('`')[0];
        SortsText = _defaultComparer is IComparer && HasText(KeyType);
        ItemBytes = ItemTypes.Sum(item => RuntimeHelpers.SizeOf(item.TypeHandle));
        if (!type.IsArray)
            ItemBytes += _comparer is not null || isImmutable
                || Kind == nameof(LinkedList<>) ? NodeBytes : ItemBytes / 2;
    }

    /// <summary>The name of the type without its arguments.</summary>
    public string Kind { get; }

    /// <summary>The type that the comparer gets.</summary>
    public Type KeyType => ItemTypes[KeyPosition];

    public int KeyPosition => Kind == nameof(PriorityQueue<,>) ? 1 : 0;

    /// <summary>Whether only a class with a version can store the declared type.</summary>
    public bool NeedsVersion => this is ImmutableShape || Kind == nameof(PriorityQueue<,>)
        || (_declared.IsInterface && _otherInterfaces.ContainsKey(_declared.GetGenericTypeDefinition()));

    /// <summary>Whether the default comparer sorts the items by the machine's culture.</summary>
    public bool SortsText { get; }

    /// <summary>The memory for each item, with the spare capacity.</summary>
    public int ItemBytes { get; }

    /// <summary>The type of the items, or the types of the keys and the values.</summary>
    public Type[] ItemTypes { get; }

    /// <summary>Whether equal collections may list their items in different orders.</summary>
    public bool IsUnordered { get; }

    /// <summary>Whether it is a set or a dictionary whose order, if it has one, follows from its keys.</summary>
    public bool IsKeyed => IsUnordered || Kind.Contains("Sorted", StringComparison.Ordinal);

    /// <summary>Whether <see cref="Add"/> calls methods of the keys, which may read any of their fields.</summary>
    public bool ComparesObjects => _comparer is not null && Of(KeyType) is not LeafShape;

    protected override IEnumerable<(string Field, Type Type)> Parts => ItemTypes.Select(type => ("", type));

    /// <returns><see langword="null"/> if the type is no collection that can be stored.</returns>
    public static CollectionShape? TryCreate(Type type)
    {
        if (!type.IsGenericType)
            return type.IsSZArray ? new CollectionShape(type, type) : null;
        var definition = type.GetGenericTypeDefinition();
        definition = _listInterfaces.Contains(definition)
            ? typeof(List<>)
            : _otherInterfaces.GetValueOrDefault(definition, definition);
        var restored = definition.MakeGenericType(type.GetGenericArguments());
        if (ImmutableShape.Definitions.Contains(definition))
            return new ImmutableShape(restored, type);
        return _addMethods.ContainsKey(definition) ? new CollectionShape(restored, type) : null;
    }

    public static bool IsHashTable(Type type) => type.IsGenericType
        && type.GetGenericTypeDefinition() is var generic
        && (generic == typeof(Dictionary<,>) || generic == typeof(HashSet<>)
            || generic == typeof(ImmutableDictionary<,>) || generic == typeof(ImmutableHashSet<>) || IsFrozen(type));

    /// <returns><see langword="null"/> if the comparer cannot be stored.</returns>
    public static string? NameOfComparer(object? comparer) =>
        Comparers.FirstOrDefault(one => one.Value.Equals(comparer)).Key;

    public static bool IsFrozen(Type type) => type.IsGenericType && type.GetGenericTypeDefinition() is var generic
        && (generic == typeof(FrozenSet<>) || generic == typeof(FrozenDictionary<,>));

    /// <summary>The items in the order for <see cref="Add"/>. Only those of a dictionary have values.</summary>
    public IEnumerable<DictionaryEntry> ItemsOf(object collection)
    {
        if (_heapItems is not null)
        {
            // In the order of the heap, no item moves when it is added. So equal priorities keep their turn.
            foreach (ITuple item in (IEnumerable)_heapItems.GetValue(collection)!)
                yield return new DictionaryEntry(item[0]!, item[1]);
            yield break;
        }

        if (ItemTypes.Length == 2)
        {
            foreach (DictionaryEntry entry in collection as IDictionary ?? throw NoCopy(collection.GetType()))
                yield return entry;
            yield break;
        }

        var items = ((IEnumerable)collection).Cast<object>();
        foreach (var item in Kind is nameof(Stack<>) or nameof(ImmutableStack) ? items.Reverse() : items)
            yield return new DictionaryEntry(item, null);
    }

    /// <summary>The shape of a collection in a field of this type.</summary>
    /// <param name="collection">The collection.</param>
    /// <param name="mayCopy">Whether a view may become a copy of its items.</param>
    /// <exception cref="NotSupportedException">It would come back as something else.</exception>
    public CollectionShape ShapeOf(object collection, bool mayCopy = false)
    {
        var type = collection.GetType();
        // The compiler makes an immutable list of a collection expression.
        if (type == Type || (mayCopy && !NeedsVersion) || type.Name.StartsWith("<>z__Read", StringComparison.Ordinal))
            return this;
        // Behind an interface, an argument or a result is a copy, which every release can read.
        if (type.Namespace == typeof(FrozenSet<>).Namespace && (!mayCopy || IsFrozen(Type)))
            type = ObjectShape.AncestryOf(type).FirstOrDefault(IsFrozen) ?? type;
        if (TryOf(type) is CollectionShape actual && actual.ItemTypes.SequenceEqual(ItemTypes))
            return actual;
        return mayCopy ? this : throw NoCopy(type);
    }

    /// <summary>The shape with a <see cref="Kind"/>, if a field of this type can have it.</summary>
    public CollectionShape OfKind(string kind)
    {
        var type = kind == nameof(Array)
            ? ItemTypes[0].MakeArrayType()
            : _addMethods.Keys.Concat(ImmutableShape.Definitions)
                .Single(one => one.Name == $"{kind}`{ItemTypes.Length}").MakeGenericType(ItemTypes);
        return type.IsAssignableTo(_declared) ? (CollectionShape)Of(type) : this;
    }

    /// <summary>The name of a collection's comparer; <see langword="null"/> for the default one.</summary>
    /// <exception cref="NotSupportedException">The comparer cannot be stored.</exception>
    public virtual string? ComparerOf(object collection)
    {
        var comparer = Type.IsInstanceOfType(collection) ? _comparer?.GetValue(collection) : _defaultComparer;
        return Equals(comparer, _defaultComparer)
            ? null
            : NameOfComparer(comparer) ?? throw new NotSupportedException(KnowsNoOtherComparer);
    }

    /// <summary>The comparer that a copy of this shape must get; <see langword="null"/> if there is none.</summary>
    public object? ForeignComparerOf(object collection) =>
        IsUnordered && !Type.IsInstanceOfType(collection) ? ForeignComparers.Of(collection, KeyType) : null;

    /// <summary>A class that gets its first version keeps its sorted strings, in an order of all machines.</summary>
    public string? ExactComparer(string? stored) =>
        stored ?? (SortsText && KeyType == typeof(string) ? nameof(StringComparer.Ordinal) : null);

    public object Create(int count, string? comparer)
    {
        if (Type.IsArray)
            return Array.CreateInstanceFromArrayType(Type, count);
        return Activator.CreateInstance(Type, comparer is null ? [] : [Comparers[comparer]])!;
    }

    /// <summary>Creates a collection of some items, each as for <see cref="Add"/>.</summary>
    public virtual object With(IReadOnlyList<object?[]> items, string? comparer = null)
    {
        var collection = Create(items.Count, ExactComparer(comparer));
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

    private static NotSupportedException NoCopy(Type type) =>
        new($"a {NameOf(type)} is a view, or would come back as another type; store a copy of its items");

    private static bool HasText(Type key) =>
        key == typeof(string) || (IsOfFramework(key) && key.GetGenericArguments().Any(HasText));
}
