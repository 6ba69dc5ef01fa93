using System.Buffers;
using System.Buffers.Text;
using System.Collections;
using System.IO.Hashing;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using RaftKv.KeyValue;

namespace RaftKv.Classes.Json;

/// <summary>
/// Writes a value as JSON, so that equal values give equal bytes: fields by name, and hash tables by key. An object or
/// a collection that occurs again is written as a reference, so it stays shared. Without a version, a reference counts
/// the values as they begin. With one, it is an offset, which a reader can follow into a field that it has skipped.
/// </summary>
/// <remarks>
/// A walk through objects that refer to each other can be as deep as there are objects. So a deep one is written
/// empty, and a later line has a reference to it and its content.
/// </remarks>
internal sealed class GraphWriter(JsonSink sink, StoredFormat format, bool isSortKey = false) : IDisposable
{
    public const string Reference = "$ref";
    public const string Offset = "$at";
    public const string Subtype = "$type";
    public const string Comparer = "$comparer";
    public const string Items = "$items";

    /// <summary>The depth from which the content of a value with an identity goes into a later line.</summary>
    private const int DeferralDepth = 64;

    /// <summary>The nesting of values without an identity for which there is always room.</summary>
    private const int PromisedDepth = 400;

    /// <summary>The nesting of an argument. The rest is for the place in the state that keeps it.</summary>
    private const int ArgumentDepth = 200;

    /// <summary>The bytes between two reports to the <see cref="HeapGuard"/>.</summary>
    private const int ReportBytes = 16 * 1024;

    /// <summary>Keys of this length may fill the heap while they are sorted, before any is written.</summary>
    private const int LongKeyBytes = 1024;

    private static readonly JsonWriterOptions _options = new() { Encoder = LeafShape.Options.Encoder };

    private readonly Utf8JsonWriter _json = new(sink, _options);
    private readonly Dictionary<object, long> _references = new(ReferenceEqualityComparer.Instance);
    private readonly List<string> _path = [];
    private readonly Queue<(object Value, Shape Shape)> _deferred = [];
    private readonly HeapGuard? _guard = HeapGuard.Current;
    private List<FieldHash>? _hashes;
    private HashSet<object>? _shared;
    private RepeatedValues? _repeated;
    private RemovedCases? _removed;
    private bool _isSearch;
    private bool _isPlain;
    private int _count;
    private long _heapBytes;
    private long _textBytes;
    private long _reported;

    private long Position => sink.Length + _json.BytesPending;

    private string Field => string.Join('.', _path.Take(10));

    /// <exception cref="NotSupportedException">A part cannot be stored; the message names its field.</exception>
    public static byte[] Encode(object? value, Type type, StoredFormat format, bool isSortKey = false)
    {
        var sink = new JsonSink();
        using var writer = new GraphWriter(sink, format, isSortKey);
        writer.WriteAll(value, type);
        if (!isSortKey)
            writer._guard?.LoadedBytes += writer._heapBytes;
        return sink.ToArray();
    }

    /// <summary>Encodes a value without its <see cref="Spelling"/>. Most values have the same bytes as ever.</summary>
    /// <exception cref="NotSupportedException">It has a cycle, or would be longer than a result.</exception>
    public static byte[] EncodePlainly(object? value, Type type, StoredFormat format)
    {
        var sink = new JsonSink();
        using var writer = new GraphWriter(sink, format) { _isPlain = true };
        writer.WriteAll(value, type);
        return sink.ToArray();
    }

    /// <summary>Measures a state and hashes its fields, without keeping its bytes.</summary>
    /// <remarks>On the way, <c>removed</c> sees most values that its version keeps, and no others.</remarks>
    /// <exception cref="NotSupportedException">A part cannot be stored; the message names its field.</exception>
    public static StateSurvey Survey(object value, Type type, StoredFormat format, RemovedCases? removed = null)
    {
        var sink = new JsonSink(new XxHash3());
        using var writer = new GraphWriter(sink, format) { _hashes = [], _removed = removed };
        writer._shared = new(ReferenceEqualityComparer.Instance);
        writer.WriteAll(value, type);
        using var hasher = new ValueHasher(format, writer._shared);
        var values = hasher.OfFields(value, ((ObjectShape)Shape.Of(type)).ShapeOf(value));
        var fields = writer._hashes.Zip(values, (field, hash) => field with { ValueHash = hash });
        return new StateSurvey(sink.Length, writer._heapBytes, [.. fields, new("linked objects", sink.Hash(), 0)]);
    }

    /// <summary>Shows <paramref name="removed"/> all the values of a state that its version keeps.</summary>
    /// <exception cref="NotSupportedException">A part cannot be stored; the message names its field.</exception>
    public static void Search(object value, Type type, StoredFormat format, RemovedCases removed)
    {
        var sink = new JsonSink(new XxHash3());
        using var writer = new GraphWriter(sink, format) { _removed = removed, _isSearch = true };
        writer.WriteAll(value, type);
    }

    /// <summary>Finds the values of a state that are written more than once.</summary>
    public static RepeatedValues FindRepeated(object value, Type type, StoredFormat format)
    {
        using var writer = new GraphWriter(new JsonSink(new XxHash3()), format) { _repeated = new() };
        writer.WriteAll(value, type);
        return writer._repeated;
    }

    /// <summary>A value as text, for messages and comparisons.</summary>
    public static string TextOf(object? value, Type type, StoredFormat? format = null)
    {
        if (value is not null && Shape.TryOf(type) is null)
            return $"({Shape.NameOf(type)})";
        try
        {
            return Encoding.UTF8.GetString(Encode(value, type, format ?? StoredFormat.Unversioned));
        }
        catch (NotSupportedException)
        {
            return $"({Shape.NameOf(type)})";
        }
    }

    /// <summary>Puts the items of a hash table into an order that is the same on all servers.</summary>
    /// <remarks>It tells <c>wroteLongKey</c> the length of each long key that it had to encode.</remarks>
    public static IEnumerable<DictionaryEntry> SortedByKey(
        IEnumerable<DictionaryEntry> items, Type type, StoredFormat format, Action<int>? wroteLongKey = null)
    {
        if (type == typeof(int) || type == typeof(long))
            return items.OrderBy(item => Convert.ToInt64(item.Key, null));
        if (type.IsPrimitive || (type.IsEnum && !format.IsExact) || type == typeof(Guid))
            return items.OrderBy(item => item.Key);
        return items.OrderBy(item => item.Key as string ?? SortKeyOf(item.Key), StringComparer.Ordinal);

        string SortKeyOf(object? key)
        {
            var bytes = Encode(key, type, format, isSortKey: true);
            if (bytes.Length >= LongKeyBytes)
                wroteLongKey?.Invoke(bytes.Length);
            return Encoding.UTF8.GetString(bytes);
        }
    }

    public void Dispose() => _json.Dispose();

    private void WriteAll(object? value, Type type)
    {
        try
        {
            Write(value, type);
            _json.Flush();
            // A deferred value may come from a field that the newer version drops.
            if (!_isSearch)
                _removed = null;
            while (_deferred.TryDequeue(out var deferred))
            {
                type = deferred.Shape.Type;
                WriteDeferred(deferred.Value, deferred.Shape);
            }
        }
        catch (NotSupportedException problem)
        {
            var place = string.Join('.', _path.Take(10).Prepend(Shape.NameOf(type)));
            throw new NotSupportedException($"{place}: {problem.Message}");
        }
    }

    private void Write(object? value, Type type)
    {
        var isArgument = format is { IsExact: true, Use: StoredUse.Argument };
        if (_json.CurrentDepth >= (isArgument ? ArgumentDepth + 1 : Shape.MaxDepth - 2))
        {
            throw new NotSupportedException(
                $"records, structs or arrays are nested more than {(isArgument ? ArgumentDepth : PromisedDepth)} deep; "
                + "keep them in a list, or link them by a class with a field that is not readonly");
        }

        if (_isPlain && Position > ClassMethod.MaxResultBytes)
            throw new NotSupportedException("it is too long without its references");
        if (value is null)
        {
            _json.WriteNullValue();
            return;
        }

        var shape = Shape.Of(type);
        _removed?.Visit(value, shape, format, _path);
        var start = Position;
        switch (shape)
        {
            case LeafShape when value is byte[] { Length: > 0 } array && format.IsExact:
                WriteBytes(array);
                break;
            case LeafShape leaf:
                _heapBytes += value is string text ? Shape.HeaderBytes + (sizeof(char) * text.Length) : 0;
                _heapBytes += value is ReadOnlyMemory<byte> memory ? Shape.HeaderBytes + memory.Length : 0;
                _textBytes += sizeof(char) * (long)((value as string)?.Length ?? 0);
                leaf.Write(_json, value, format);
                break;
            case ImmutableShape immutable when immutable.IsDefault(value):
                _json.WriteNullValue();
                break;
            case CollectionShape collection:
                WriteCollection(value, collection);
                break;
            case ObjectShape declared:
                WriteObject(value, declared);
                break;
            case UnionShape union:
                WriteUnion(value, union);
                break;
        }

        // Only a cycle meets a value again while it is being written.
        if (_isPlain)
            _references.Remove(value);
        _repeated?.Wrote(value, shape, start, Position, Field);
        if (_guard is not null)
            ReportTo(_guard);
    }

    private void ReportTo(HeapGuard guard)
    {
        guard.Step();
        if (isSortKey || Position - _reported < ReportBytes)
            return;
        guard.Wrote(Field, Position - _reported);
        _reported = Position;
        // Records that share records can double the length with each level.
        if (Position > Array.MaxLength)
            throw new InsufficientMemoryException();
        // The chunks become one array, from which a reader may have to create each string.
        if (sink.KeepsBytes)
            guard.RequireHeapOf(Position + Math.Max(Position, _textBytes));
    }

    private void WriteBytes(byte[] array)
    {
        if (TryWriteReference(array))
            return;
        _heapBytes += Shape.HeaderBytes + array.Length;
        _json.WriteBase64StringValue(array);
        _references.Add(array, Position - Base64.GetMaxEncodedToUtf8Length(array.Length) - "\"\"".Length);
    }

    private void WriteUnion(object value, UnionShape union)
    {
        _json.WriteStartObject();
        if (union.CaseOf(value) is var (name, type, content))
        {
            _heapBytes += type.IsValueType ? Shape.HeaderBytes + RuntimeHelpers.SizeOf(type.TypeHandle) : 0;
            _json.WriteString(Subtype, name);
            _json.WritePropertyName(UnionShape.Content);
            Write(content, type);
        }

        _json.WriteEndObject();
    }

    private void WriteObject(object value, ObjectShape declared)
    {
        var shape = declared.ShapeOf(value);
        var hasIdentity = format.LayoutOf(shape).HasIdentity;
        if (hasIdentity && TryWriteReference(value))
            return;
        _heapBytes += declared.Type.IsValueType ? 0 : shape.HeapBytes;
        _json.WriteStartObject();
        Begin(value, hasIdentity);
        if (shape != declared)
            _json.WriteString(Subtype, shape.Name);
        if (!TryDefer(value, shape, hasIdentity))
            WriteFields(value, shape);
        _json.WriteEndObject();
    }

    private void WriteFields(object value, ObjectShape shape)
    {
        var fields = format.LayoutOf(shape).Fields;
        if (format.Use == StoredUse.Argument && fields.Length < shape.Fields.Length)
            RequireInitial(value, shape, shape.Fields.Except(fields));
        var removed = _removed;
        foreach (var field in fields)
        {
            var isDropped = removed?.Keeps(shape, field) == false;
            if (isDropped && _isSearch)
                continue;
            _json.WritePropertyName(field.Utf8Name);
            _path.Add(field.Name);
            _removed = isDropped ? null : removed;
            Write(field.Info.GetValue(value), field.Type);
            _removed = removed;
            _path.RemoveAt(_path.Count - 1);
            if (_hashes is null || _json.CurrentDepth > 1)
                continue;
            _json.Flush();
            _hashes.Add(new FieldHash($"the field {field.Name}", sink.Hash()));
        }
    }

    /// <summary>An argument for an older version may leave out only what the caller has not set.</summary>
    private void RequireInitial(object value, ObjectShape shape, IEnumerable<StoredField> leftOut)
    {
        foreach (var field in leftOut)
        {
            if (!shape.Removed.Contains(field.Name) && !shape.InitialValues.IsInitial(field, value))
                throw new NotSupportedException(format.Lacks(shape.Type, $"field {field.Name}").Message);
        }
    }

    private void WriteCollection(object value, CollectionShape declared)
    {
        var isExactState = format is { IsExact: true, Use: StoredUse.State };
        var shape = declared.ShapeOf(value, mayCopy: !isExactState);
        // Elsewhere, a list behind an interface is only its items. The runtime shares empty arrays.
        var hasIdentity = (isExactState || value.GetType() == shape.Type) && value is not Array { Length: 0 }
            && shape is not ImmutableShape;
        if (hasIdentity && TryWriteReference(value))
            return;
        var comparer = shape.ComparerOf(value) ?? (isExactState ? null : KeepForeignComparer(value, shape));
        if (comparer is null && shape.SortsText && format is { IsExact: true, Use: not StoredUse.Result })
            throw new NotSupportedException(CollectionShape.SortsByCulture);
        var isWrapped = !_isPlain && (comparer is not null || shape.Type != declared.Type);
        if (isWrapped)
            _json.WriteStartObject();
        else
            _json.WriteStartArray();
        Begin(value, hasIdentity);
        // The reader cannot create an array before it knows the length.
        var isDeferred =
            TryDefer(value, shape, hasIdentity && value is not Array && _json.CurrentDepth > DeferralDepth);
        if (isWrapped && shape.Type != declared.Type)
            _json.WriteString(Subtype, shape.Kind);
        if (isWrapped && comparer is not null)
            _json.WriteString(Comparer, comparer);
        if (isWrapped)
            _json.WriteStartArray(Items);
        if (!isDeferred)
            WriteItems(value, shape);
        _json.WriteEndArray();
        if (isWrapped)
            _json.WriteEndObject();
    }

    private string? KeepForeignComparer(object collection, CollectionShape copy)
    {
        if (copy.ForeignComparerOf(collection) is not { } comparer)
            return null;
        if (format.DropsComparers)
        {
            CallContext.Current?.HasDroppedComparer = true;
            return null;
        }

        if (CollectionShape.NameOfComparer(comparer) is { } name)
            return name;
        if (format.Use != StoredUse.Result)
            throw new NotSupportedException(CollectionShape.KnowsNoOtherComparer);
        // The method has run, so its caller must get the result.
        CallContext.Current?.HasUnknownComparer = true;
        return null;
    }

    private void WriteItems(object collection, CollectionShape shape)
    {
        // A key may refer to its own table, whose order is being decided.
        if (shape.IsUnordered && isSortKey)
            return;
        var types = shape.ItemTypes;
        var items = shape.ItemsOf(collection);
        _heapBytes += CollectionShape.EmptyBytes;
        if (shape.IsUnordered)
            items = SortedByKey(items, types[0], format, bytes => _guard?.Wrote(Field, bytes));
        foreach (var (key, value) in items)
        {
            _heapBytes += shape.ItemBytes;
            if (types.Length == 1)
            {
                Write(key, types[0]);
                continue;
            }

            _json.WriteStartArray();
            Write(key, types[0]);
            Write(value, types[1]);
            _json.WriteEndArray();
        }
    }

    /// <summary>A value without an identity is written each time that it occurs, so a cycle would never end.</summary>
    private bool TryDefer(object value, Shape shape, bool hasIdentity)
    {
        if (!hasIdentity || _isPlain || _json.CurrentDepth < DeferralDepth)
            return false;
        _deferred.Enqueue((value, shape));
        return true;
    }

    private void WriteDeferred(object value, Shape shape)
    {
        _json.Reset();
        sink.Write("\n"u8);
        _json.WriteStartArray();
        if (format.IsExact)
            TryWriteReference(value);
        else
            _json.WriteNumberValue(_references[value]);
        if (shape is CollectionShape collection)
        {
            _json.WriteStartArray();
            WriteItems(value, collection);
            _json.WriteEndArray();
        }
        else
        {
            _json.WriteStartObject();
            WriteFields(value, (ObjectShape)shape);
            _json.WriteEndObject();
        }

        _json.WriteEndArray();
        _json.Flush();
    }

    /// <summary>Notes a value whose opening bracket was just written.</summary>
    private void Begin(object value, bool hasIdentity)
    {
        if (hasIdentity)
            _references.Add(value, format.IsExact ? Position - 1 : _count);
        _count++;
    }

    private bool TryWriteReference(object value)
    {
        if (!_references.TryGetValue(value, out var reference))
            return false;
        if (_isPlain)
            throw new NotSupportedException("it has a cycle");
        // The line of a deferred value begins with a reference, too.
        if (_json.CurrentDepth > 1 || _path.Count > 0)
            _shared?.Add(value);
        _json.WriteStartObject();
        _json.WriteNumber(format.IsExact ? Offset : Reference, reference);
        _json.WriteEndObject();
        return true;
    }
}
