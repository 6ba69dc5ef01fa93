using System.Buffers;
using System.Collections;
using System.IO.Hashing;
using System.Runtime.InteropServices;
using System.Text.Json;
using RaftKv.KeyValue;

namespace RaftKv.Classes.Json;

/// <summary>
/// Hashes the values of a state without their <see cref="Spelling"/>. A shared object has the hash of its copies, so a
/// difference in sharing shows only when a command changes one of them. The hashes are in logs: never change them.
/// </summary>
/// <param name="format">The format of the state.</param>
/// <param name="shared">The objects that occur more than once. Each is visited once, which also ends a cycle.</param>
internal sealed class ValueHasher(StoredFormat format, IReadOnlySet<object> shared) : IDisposable
{
    // An integer is its own hash, so these are no likely numbers.
    private const ulong OfNull = 0x9E37_79B9_7F4A_7C15;
    private const ulong OfCycle = 0xC2B2_AE3D_27D4_EB4F;
    private const ulong OfObject = 3;
    private const ulong OfCollection = 4;

    private readonly Dictionary<object, ulong> _known = new(ReferenceEqualityComparer.Instance);

    // Linked objects may be too many for the thread's stack.
    private readonly List<Frame> _path = [];
    private readonly ArrayBufferWriter<byte> _leaf = new();
    private readonly HeapGuard? _guard = HeapGuard.Current;
    private Utf8JsonWriter? _json;

    // The hashes in a cycle depend on where the walk enters it. So the first cycle begins a walk that sorts all tables.
    private bool _needsOrder;
    private bool _sorts;

    /// <summary>Hashes each stored field of a class's instance.</summary>
    public ulong[] OfFields(object root, ObjectShape shape)
    {
        var hashes = Walk();
        if (!_needsOrder)
            return hashes;
        _known.Clear();
        _path.Clear();
        (_needsOrder, _sorts) = (false, true);
        return Walk();

        ulong[] Walk()
        {
            _known[root] = OfCycle;
            return Array.ConvertAll(format.LayoutOf(shape).Fields, field => Of(field.Info.GetValue(root), field.Type));
        }
    }

    public void Dispose() => _json?.Dispose();

    private static ulong OfText(string text) => XxHash3.HashToUInt64(MemoryMarshal.AsBytes(text.AsSpan()));

    private ulong Of(object? value, Type type)
    {
        var hash = Begin(value, type, label: 0);
        while (_path.Count > 0 && !_needsOrder)
        {
            ref var frame = ref CollectionsMarshal.AsSpan(_path)[^1];
            if (hash is { } part)
                frame.Add(part);
            hash = frame.Next() is var (next, declared) ? Begin(next, declared, label: 0) : End();
        }

        return hash ?? 0;
    }

    /// <returns>The hash; <see langword="null"/> if the value has parts, and so has got a frame.</returns>
    private ulong? Begin(object? value, Type type, ulong label)
    {
        _guard?.Step();
        if (value is null)
            return HashMixer.Mix(label, OfNull);
        switch (Shape.Of(type))
        {
            case LeafShape leaf:
                return HashMixer.Mix(label, OfLeaf(value, leaf));
            case UnionShape union:
                return union.CaseOf(value) is var (name, ofCase, content)
                    ? Begin(content, ofCase, HashMixer.Mix(label, OfText(name)))
                    : HashMixer.Mix(label, OfNull);
            case ImmutableShape immutable when immutable.IsDefault(value):
                return HashMixer.Mix(label, OfNull);
            case ObjectShape declared:
                var shape = declared.ShapeOf(value);
                label = shape == declared ? label : HashMixer.Mix(label, OfText(shape.Name));
                return Recall(value, label)
                    ?? Push(new Frame(value, label) { Hash = OfObject, Fields = format.LayoutOf(shape).Fields });
            case var collection:
                return Recall(value, label)
                    ?? Push(FrameOf(value, ((CollectionShape)collection).ShapeOf(value), label));
        }
    }

    private ulong? Recall(object value, ulong label)
    {
        if (!_known.TryGetValue(value, out var hash))
            return null;
        _needsOrder |= hash == OfCycle && !_sorts;
        return HashMixer.Mix(label, hash);
    }

    private ulong? Push(in Frame frame)
    {
        if (shared.Contains(frame.Value))
            _known[frame.Value] = OfCycle;
        _path.Add(frame);
        return null;
    }

    private ulong End()
    {
        var frame = _path[^1];
        _path.RemoveAt(_path.Count - 1);
        if (shared.Contains(frame.Value))
            _known[frame.Value] = frame.Hash;
        return HashMixer.Mix(frame.Label, frame.Hash);
    }

    private Frame FrameOf(object collection, CollectionShape shape, ulong label)
    {
        var items = shape.ItemsOf(collection);
        if (shape.IsUnordered && _sorts)
            items = GraphWriter.SortedByKey(items, shape.ItemTypes[0], format);
        var comparer = shape.ComparerOf(collection) is { } name and not nameof(StringComparer.Ordinal) ? name : "";
        return new Frame(collection, label)
        {
            Hash = HashMixer.Mix(OfCollection, OfText(comparer)),
            Collection = shape,
            Items = items.GetEnumerator(),
        };
    }

    private ulong OfLeaf(object value, LeafShape leaf) => value switch
    {
        string text => OfText(text),
        // A field may get a wider integer type during an upgrade.
        int or long or short or sbyte or uint or ushort or byte => (ulong)Convert.ToInt64(value, null),
        ulong number => number,
        byte[] bytes when shared.Contains(bytes) =>
            _known.TryGetValue(bytes, out var hash) ? hash : _known[bytes] = XxHash3.HashToUInt64(bytes),
        byte[] bytes => XxHash3.HashToUInt64(bytes),
        _ => OfJson(value, leaf),
    };

    private ulong OfJson(object value, LeafShape leaf)
    {
        _leaf.ResetWrittenCount();
        _json ??= new Utf8JsonWriter(_leaf);
        _json.Reset();
        leaf.Write(_json, value, format);
        _json.Flush();
        return XxHash3.HashToUInt64(_leaf.WrittenSpan);
    }

    /// <summary>An object or a collection whose parts are being hashed.</summary>
    private struct Frame(object value, ulong label)
    {
        private int _parts;
        private ulong _item;

        public readonly object Value => value;

        /// <summary>Stands for the name of a derived type or of a union's case.</summary>
        public readonly ulong Label => label;

        public ulong Hash { get; set; }

        public StoredField[]? Fields { get; init; }

        public CollectionShape? Collection { get; init; }

        public IEnumerator<DictionaryEntry>? Items { get; init; }

        public readonly (object? Value, Type Type)? Next()
        {
            if (Fields is not null)
                return _parts < Fields.Length ? (Fields[_parts].Info.GetValue(value), Fields[_parts].Type) : null;
            var types = Collection!.ItemTypes;
            if (_parts % types.Length == 1)
                return (Items!.Current.Value, types[1]);
            return Items!.MoveNext() ? (Items.Current.Key, types[0]) : null;
        }

        public void Add(ulong part)
        {
            _parts++;
            if (Collection is not { IsKeyed: true })
            {
                Hash = HashMixer.Mix(Hash, part);
                return;
            }

            _item = HashMixer.Mix(_item, part);
            if (_parts % Collection.ItemTypes.Length == 0)
                (Hash, _item) = (Hash + _item, 0);
        }
    }
}
