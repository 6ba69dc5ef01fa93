using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.IO.Hashing;

namespace RaftKv.KeyValue;

/// <summary>
/// A key and its value, with their part of the state hash. The buffer of the value grows by doubling, and the hash is a
/// sum over blocks. So the cost of an Append depends on the appended bytes only.
/// </summary>
/// <remarks>
/// A small value is inline: it follows the key in the same array. It is overwritten in place, and readers get a copy. A
/// new array for each write would be slow: each garbage collection would have to find and move the new arrays, and with
/// millions of keys this pauses the node for a long time.
/// </remarks>
internal sealed class KvEntry
{
    private const int BlockBytes = 512;

    /// <summary>Shorter values are inline. Readers get a copy of a buffer of up to this length.</summary>
    private const int SmallBytes = 1024;

    /// <summary>The multiple to which the runtime rounds the length of an array.</summary>
    private const int ArrayAlignment = 8;

    /// <summary>
    /// The bytes that the quota counts for an entry besides its key and value. All releases must agree on it.
    /// </summary>
    private const int OverheadBytes = 160;

    // Each field and each object costs megabytes in a large store. So _bytes has the key, and then the inline value or
    // the hash of the separate one. An array with nothing but the key may be shared, because it is never written.
    private readonly int _keyLength;
    private byte[] _bytes;
    private int _length;

    // Null, a byte[], or MovableBytes if the value may move to the disk.
    private object? _separate;

    /// <summary>The quota adds this for each entry of a store with history.</summary>
    public const int MetadataBytes = 40;

    /// <summary>The bytes that count for a key, but that no snapshot has: there, its numbers take about 16.</summary>
    public const int UnsavedBytes = OverheadBytes + MetadataBytes - 16;

    /// <summary>The memory of an entry with a separate value, without the bytes of its key and value.</summary>
    public const int ObjectsBytes = InlineObjectsBytes + sizeof(ulong) + 24;

    /// <summary>The same for an inline value or a deleted key, which have one array.</summary>
    public const int InlineObjectsBytes = 104;

    /// <summary>Creates an entry with an empty value.</summary>
    public KvEntry(KvKey key) => (_bytes, _keyLength) = (key.SharedBytes, key.Length);

    /// <summary>The key, as a new object. A search uses <see cref="CompareKeyTo"/>, which allocates nothing.</summary>
    /// <remarks>Any thread may read it, so it looks at the array only once.</remarks>
    public KvKey Key => _bytes is var bytes && bytes.Length == _keyLength ? KvKey.Sharing(bytes) : new KvKey(KeyBytes);

    /// <summary>The bytes of the key.</summary>
    public ReadOnlySpan<byte> KeyBytes => _bytes.AsSpan(0, _keyLength);

    /// <summary>
    /// The revision that created the key. This and the next fields are 0 if the key was last written before the store
    /// kept history.
    /// </summary>
    public long CreateRevision { get; set; }

    /// <summary>The revision that changed the key last.</summary>
    public long ModRevision { get; set; }

    /// <summary>The number of writes since the key was created.</summary>
    public long Version { get; set; }

    /// <summary>The lease with which the key ends; 0: none.</summary>
    public long Lease { get; set; }

    /// <summary>
    /// The key's last record in the <see cref="KvHistory"/>; 0 if there is none. It may have been dropped.
    /// </summary>
    public long LastRecord { get; set; }

    /// <summary>Length of the value.</summary>
    public int Length => _length;

    /// <summary>The value, until the entry is written again.</summary>
    public ReadOnlyMemory<byte> LiveValue => Bytes;

    /// <summary>
    /// The value. The returned memory never changes: a small value is copied, and a large buffer is never overwritten.
    /// </summary>
    public ReadOnlyMemory<byte> Value =>
        !IsInline && Bytes is { Array.Length: > SmallBytes } large ? large.AsMemory() : LiveValue.ToArray();

    /// <summary>A hash of key and value. It does not depend on how the value was written.</summary>
    public ulong Digest => HashMixer.Mix(HashMixer.Mix(XxHash3.HashToUInt64(KeyBytes), (ulong)_length), ValueHash);

    /// <summary>A hash of the whole entry. Without revisions, it is that of snapshots before history.</summary>
    public ulong StateDigest => ModRevision == 0 ? Digest : HashMixer.Mix(
        Digest,
        HashMixer.Mix(
            HashMixer.Mix((ulong)CreateRevision, (ulong)ModRevision), HashMixer.Mix((ulong)Version, (ulong)Lease)));

    /// <summary>
    /// The approximate memory of the entry. Quotas use it, so it must depend on key and value only.
    /// </summary>
    public long MemoryBytes => OverheadBytes + (long)_keyLength + _length;

    /// <summary>The memory of the entry that cannot move to the disk. It differs between replicas.</summary>
    public long ResidentBytes => (IsInline ? InlineObjectsBytes : ObjectsBytes) + RoundedUp(ContentBytes);

    /// <summary>The part of <see cref="ResidentBytes"/> that the key and the value take.</summary>
    public int ContentBytes =>
        IsInline ? _bytes.Length : _keyLength + (Movable is null ? Buffer.Length : MovableBytes.ObjectBytes);

    /// <summary>
    /// The entry for a snapshot. The value is valid until the entry is written again. If it is on the disk, it stays
    /// there.
    /// </summary>
    public KvItem LiveItem => Metadata with { Value = Movable?.Peek() ?? Bytes };

    /// <summary>The entry without its value.</summary>
    public KvItem Metadata => new(Key, default)
    {
        CreateRevision = CreateRevision,
        ModRevision = ModRevision,
        Version = Version,
        Lease = Lease,
    };

    /// <summary>The value, if it may move to the disk.</summary>
    public MovableBytes? Movable => _separate as MovableBytes;

    /// <summary>Whether a reader of the value must wait for the disk.</summary>
    public bool IsCold => Movable is { IsCold: true };

    /// <summary>Whether <see cref="TakeValue"/> has taken the value.</summary>
    public bool HasLostValue => _separate is byte[] { Length: 0 } && _length > 0;

    /// <summary>The loop reads the keys of the cluster and of a controller at any time, so they never move.</summary>
    private bool MayMove =>
        !KeyBytes.StartsWith(KvKey.InternalPrefix) && !HasKey(KvKey.OfShardMap) && !HasKey(KvKey.OfNodeLimits);

    private bool IsInline => _separate is null;

    private int InlineCapacity => _bytes.Length - _keyLength;

    /// <summary>The array of a separate value that cannot move.</summary>
    private byte[] Buffer => (byte[])_separate!;

    private ArraySegment<byte> Bytes => IsInline
        ? new ArraySegment<byte>(_bytes, _keyLength, _length)
        : Movable?.Read() ?? new ArraySegment<byte>(Buffer, 0, _length);

    private ulong ValueHash =>
        IsInline ? HashOfBlocks(Bytes, from: 0) : BinaryPrimitives.ReadUInt64LittleEndian(_bytes.AsSpan(_keyLength));

    /// <summary>Whether this is the entry of a key.</summary>
    public bool HasKey(KvKey key) => KeyBytes.SequenceEqual(key.Span);

    /// <summary>Compares the entry's key with another, like <see cref="KvKey.CompareTo"/>.</summary>
    public int CompareKeyTo(KvKey key) => KeyBytes.SequenceCompareTo(key.Span);

    /// <summary>Sets the revisions, the version and the lease.</summary>
    public void SetMetadata(in KvItem item) =>
        (CreateRevision, ModRevision, Version, Lease) =
            (item.CreateRevision, item.ModRevision, item.Version, item.Lease);

    /// <summary>Replaces the value. It is copied, unless it can stay in its command or in its snapshot.</summary>
    /// <param name="value">The new value.</param>
    /// <param name="command">The command in the log that may contain the value.</param>
    /// <param name="space">Where the value may move; <see langword="null"/>: nowhere.</param>
    public void Put(ReadOnlySpan<byte> value, ReadOnlyMemory<byte> command = default, ScratchSpace? space = null)
    {
        Drop();
        if (MayMove && space?.Saved?.TryLeave(value) is { } saved)
        {
            SetSeparate(saved, value.Length, saved.Checksum);
        }
        else if (MayMove && MovableBytes.TryShare(space, command, value) is { } shared)
        {
            SetSeparate(shared, value.Length, HashOfBlocks(value, from: 0));
        }
        else if (value.Length < SmallBytes)
        {
            if (!IsInline || !Fits(InlineCapacity, value.Length))
                AllocateInline(RoundedUp(value.Length), kept: []);
            WriteInline(value, offset: 0);
        }
        else
        {
            SetSeparate(CopyOf(value), value.Length, HashOfBlocks(value, from: 0));
        }
    }

    /// <summary>Appends a copy of <paramref name="value"/> to the value.</summary>
    public void Append(ReadOnlySpan<byte> value)
    {
        var oldLength = _length;
        var length = checked(oldLength + value.Length);
        if (IsInline && length < SmallBytes)
        {
            if (length > InlineCapacity)
                AllocateInline(Math.Clamp(2 * InlineCapacity, length, SmallBytes), kept: Bytes);
            WriteInline(value, oldLength);
            return;
        }

        var hash = ValueHash;
        var buffer = IsInline ? LiveValue.ToArray() : Movable?.Take() ?? Buffer;
        if (length > buffer.Length)
            Array.Resize(ref buffer, (int)Math.Min(Math.Max(length, 2L * buffer.Length), Array.MaxLength));
        value.CopyTo(buffer.AsSpan(oldLength));

        var lastBlock = oldLength - (oldLength % BlockBytes);
        hash -= HashOfBlocks(buffer.AsSpan(0, oldLength), lastBlock);
        hash += HashOfBlocks(buffer.AsSpan(0, length), lastBlock);
        SetSeparate(buffer, length, hash);
    }

    /// <summary>Lets the value move to the disk, unless it is short.</summary>
    public void LetMove(ScratchSpace? space)
    {
        if (space is null || Movable is not null || _length < space.Memory.SmallestBytes || !MayMove)
            return;
        SetSeparate(new MovableBytes(space, IsInline ? LiveValue.ToArray() : Buffer, _length), _length, ValueHash);
    }

    /// <summary>Copies the entry, so that this one can change.</summary>
    /// <param name="space">Where the value of the copy may move; <see langword="null"/>: nowhere.</param>
    public KvEntry Copy(ScratchSpace? space)
    {
        var copy = (KvEntry)MemberwiseClone();
        copy._bytes = [.. _bytes];
        if (!IsInline)
        {
            copy._separate =
                Bytes is { Array: { Length: > SmallBytes } large, Offset: 0 } ? large : LiveValue.ToArray();
        }

        copy.LetMove(space);
        return copy;
    }

    /// <summary>Frees the value's extent on the disk. The entry must be written before it is read again.</summary>
    public void Drop()
    {
        if (Movable is not { } movable)
            return;
        movable.Drop();
        _separate = Array.Empty<byte>();
    }

    /// <summary>Gives the value away, like <see cref="Drop"/>, if a copy would read the disk or be long.</summary>
    public MovableBytes? TakeValue(int longFrom)
    {
        if (Movable is not { } movable || (!movable.IsCold && _length < longFrom))
            return null;
        _separate = Array.Empty<byte>();
        return movable;
    }

    /// <summary>Forgets the value and the metadata of a deleted key.</summary>
    /// <param name="key">The entry's key, whose array replaces the one with the value.</param>
    public void Clear(KvKey key)
    {
        (_bytes, _separate, _length) = (key.SharedBytes, null, 0);
        SetMetadata(default);
    }

    private void AllocateInline(int capacity, ReadOnlySpan<byte> kept)
    {
        Allocate(capacity);
        kept.CopyTo(_bytes.AsSpan(_keyLength));
        _separate = null;
    }

    private void WriteInline(ReadOnlySpan<byte> end, int offset)
    {
        end.CopyTo(_bytes.AsSpan(_keyLength + offset));
        _length = offset + end.Length;
    }

    private void SetSeparate(object value, int length, ulong hash)
    {
        if (IsInline)
            Allocate(sizeof(ulong));
        (_separate, _length) = (value, length);
        BinaryPrimitives.WriteUInt64LittleEndian(_bytes.AsSpan(_keyLength), hash);
    }

    private void Allocate(int bytesAfterKey)
    {
        var bytes = new byte[_keyLength + bytesAfterKey];
        KeyBytes.CopyTo(bytes);
        _bytes = bytes;
    }

    [SuppressMessage("ApiDesign", "RS0030", Justification = "The copy overwrites the whole new array.")]
    private static byte[] CopyOf(ReadOnlySpan<byte> value)
    {
        var copy = GC.AllocateUninitializedArray<byte>(value.Length);
        value.CopyTo(copy);
        return copy;
    }

    /// <summary>Whether a value may overwrite an inline one, whose capacity is not much too large for it.</summary>
    private static bool Fits(int capacity, int length) =>
        length <= capacity && RoundedUp(length) >= capacity - (capacity / 4);

    private static int RoundedUp(int length) =>
        length > SmallBytes ? length : (length + ArrayAlignment - 1) & -ArrayAlignment;

    /// <summary>Sums the hashes of a value's blocks from an offset on. The last block is never full.</summary>
    public static ulong HashOfBlocks(ReadOnlySpan<byte> value, int from)
    {
        ulong sum = 0;
        for (; value.Length - from >= BlockBytes; from += BlockBytes)
            sum += XxHash3.HashToUInt64(value.Slice(from, BlockBytes), from + 1L);
        return sum + XxHash3.HashToUInt64(value[from..], from + 1L);
    }
}
