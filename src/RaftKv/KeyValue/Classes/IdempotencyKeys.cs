namespace RaftKv.KeyValue;

/// <summary>The first results of an instance's <see cref="KeyedCalls"/>, each until its key ends.</summary>
/// <remarks>
/// If there are any, a snapshot begins with a mark, their count and their length. Then comes each one in the order of
/// their ends: its key, client, method, end, hash, arguments and result. The <see cref="ClassTimers"/> follow.
/// </remarks>
internal sealed class IdempotencyKeys
{
    /// <summary>The memory of a key beside its arguments and its result.</summary>
    private const int HeapBytesOfOne = 330;

    private readonly Dictionary<CallKey, FirstCall> _byKey = [];
    private readonly SortedSet<FirstCall> _byEnd = new(Comparer<FirstCall>.Create(Compare));

    public int Count => _byKey.Count;

    /// <summary>When the next key ends, in Unix milliseconds; <see langword="null"/> if there is none.</summary>
    public long? NextExpiryMs => _byEnd.Min?.EndMs;

    /// <summary>Their length in a snapshot.</summary>
    public long Bytes { get; private set; }

    public long HeapBytes => HeapBytesOf(Count, Bytes);

    /// <summary>A hash of all keys, without the <see cref="Spelling"/> of their results.</summary>
    public ulong Hash { get; private set; }

    private static ReadOnlySpan<byte> Mark => "$idempotency keys\n"u8;

    /// <summary>Takes the keys from the beginning of a snapshot.</summary>
    /// <param name="snapshot">The snapshot, and afterwards its rest.</param>
    /// <param name="step">Is called after each key.</param>
    /// <exception cref="InvalidDataException">They are malformed.</exception>
    public static IdempotencyKeys Take(ref ReadOnlyMemory<byte> snapshot, Action step)
    {
        var keys = new IdempotencyKeys();
        var bytes = Cut(ref snapshot, out var count).Span;
        var reader = new SpanReader(bytes, "idempotency keys of a class");
        HashSet<KvKey> methods = [];
        for (; count > 0; count--)
        {
            var key = new UInt128(reader.Fixed64("key"), reader.Fixed64("key"));
            var client = reader.Varint("client");
            var method = reader.Key("method");
            if (!methods.TryGetValue(method, out var shared))
                methods.Add(shared = method);
            keys.Add(new FirstCall(
                new CallKey(key, client, shared), reader.Number("end"), reader.Fixed64("hash"),
                bytes[reader.Bytes("arguments")].ToArray(), bytes[reader.Bytes("result")].ToArray()));
            step();
        }

        reader.End();
        return keys;
    }

    /// <summary>Like <see cref="Take"/>, but returns only their <see cref="HeapBytes"/> and their count.</summary>
    public static (long HeapBytes, long Count) Skip(ref ReadOnlyMemory<byte> snapshot)
    {
        var bytes = Cut(ref snapshot, out var count);
        return (HeapBytesOf(count, bytes.Length), count);
    }

    /// <summary>The call that has used a key; <see langword="null"/> if none has, or if the key has ended.</summary>
    public FirstCall? Find(CallKey key, long timeMs) =>
        _byKey.GetValueOrDefault(key) is { } first && timeMs < first.EndMs ? first : null;

    public void Remember(CallKey key, long endMs, ReadOnlyMemory<byte> arguments, in CallOutcome outcome)
    {
        if (_byKey.TryGetValue(key, out var ended))
            Remove(ended);
        var hash = HashMixer.Mix(HashMixer.Mix((ulong)key.Key, key.Client), (ulong)endMs);
        Add(new FirstCall(
            key, endMs, HashMixer.Mix(hash, outcome.Hash().Value), arguments.ToArray(),
            KvResultCodec.Encode(outcome.Result)));
    }

    /// <summary>Drops the oldest keys that have ended, up to a number.</summary>
    public void Expire(long timeMs, int most)
    {
        for (; most > 0 && NextExpiryMs <= timeMs; most--)
            Remove(_byEnd.Min!);
    }

    /// <summary>Makes a snapshot of the keys and of the rest of the state.</summary>
    public byte[] PutBefore(byte[] rest) => Count == 0 && !rest.AsSpan().StartsWith(Mark)
        ? rest
        : [.. Mark, .. SpanWriter.Encode(Write), .. rest];

    private static long HeapBytesOf(long count, long bytes) => (HeapBytesOfOne * count) + bytes;

    private static int Compare(FirstCall one, FirstCall other) =>
        (one.EndMs, one.Key.Key, one.Key.Client).CompareTo((other.EndMs, other.Key.Key, other.Key.Client)) is not 0
            and var order
            ? order
            : one.Key.Method.Span.SequenceCompareTo(other.Key.Method.Span);

    private static ReadOnlyMemory<byte> Cut(ref ReadOnlyMemory<byte> snapshot, out long count)
    {
        count = 0;
        if (!snapshot.Span.StartsWith(Mark))
            return default;
        var rest = snapshot[Mark.Length..];
        var reader = new SpanReader(rest.Span, "idempotency keys of a class");
        count = reader.Number("count");
        var keys = rest[reader.Bytes("keys")];
        snapshot = rest[reader.Offset..];
        return keys;
    }

    private void Add(FirstCall first)
    {
        if (!_byKey.TryAdd(first.Key, first))
            throw new InvalidDataException("an idempotency key is stored twice");
        _byEnd.Add(first);
        Bytes += first.Length;
        Hash += first.Hash;
    }

    private void Remove(FirstCall first)
    {
        _byKey.Remove(first.Key);
        _byEnd.Remove(first);
        Bytes -= first.Length;
        Hash -= first.Hash;
    }

    private void Write(ref SpanWriter writer)
    {
        writer.Varint((ulong)Count);
        writer.Varint((ulong)Bytes);
        foreach (var first in _byEnd)
            first.Write(ref writer);
    }
}

/// <summary>An idempotency key with its owners.</summary>
/// <param name="Key">See <see cref="KeyedCalls.KeyOf"/>.</param>
/// <param name="Client">See <see cref="CallInput.Client"/>.</param>
/// <param name="Method">The stored name of the method.</param>
internal readonly record struct CallKey(UInt128 Key, ulong Client, KvKey Method);

/// <summary>The call that has used a key. It keeps its arguments, because a later version encodes them anew.</summary>
internal sealed record FirstCall(CallKey Key, long EndMs, ulong Hash, byte[] Arguments, byte[] EncodedResult)
{
    public int Length
    {
        get
        {
            var measure = SpanWriter.Measure;
            Write(ref measure);
            return measure.Written;
        }
    }

    public KvResult ReadResult()
    {
        var reader = new SpanReader(EncodedResult, "result of an idempotency key");
        return KvResultCodec.Read(ref reader, EncodedResult);
    }

    public void Write(ref SpanWriter writer)
    {
        writer.Fixed64((ulong)(Key.Key >> 64));
        writer.Fixed64((ulong)Key.Key);
        writer.Varint(Key.Client);
        writer.Bytes(Key.Method.Span);
        writer.Varint((ulong)EndMs);
        writer.Fixed64(Hash);
        writer.Bytes(Arguments);
        writer.Bytes(EncodedResult);
    }
}
