using System.IO.Hashing;

namespace RaftKv.KeyValue;

/// <summary>
/// A key and its value, with their part of the state hash. The buffer of the value grows by doubling, and the hash is a
/// sum over blocks. So the cost of an Append depends on the appended bytes only.
/// </summary>
/// <remarks>
/// A small value is overwritten in place, and readers get a copy. A new array for each write would be slow: each
/// garbage collection would have to find and move the new arrays, and with millions of keys this pauses the node for a
/// long time.
/// </remarks>
internal sealed class KvEntry
{
    private const int BlockBytes = 512;

    /// <summary>The longest buffer that is overwritten, and copied for readers.</summary>
    private const int SmallBytes = 1024;

    /// <summary>The runtime rounds the length of an array up to this.</summary>
    private const int ArrayAlignment = 8;

    /// <summary>
    /// The memory of an entry without the bytes of its key and value: this object, the key object, both arrays, and the
    /// places in the store.
    /// </summary>
    private const int OverheadBytes = 160;

    private readonly ulong _keyHash;
    private byte[] _buffer = [];

    // Has the value instead of the buffer if it may move to the disk.
    private MovableBytes? _movable;
    private int _length;
    private ulong _fullBlocksHash;

    /// <summary>The additional memory of an entry with the fields that only a store with history needs.</summary>
    public const int MetadataBytes = 40;

    /// <summary>The memory that the objects of an entry really take, without the bytes of its key and value.</summary>
    public const int ObjectsBytes = 188;

    /// <summary>Creates an entry with an empty value.</summary>
    public KvEntry(KvKey key)
    {
        Key = key;
        _keyHash = XxHash3.HashToUInt64(key.Span);
        Rehash(from: 0);
    }

    /// <summary>The key.</summary>
    public KvKey Key { get; }

    /// <summary>The key's hash in a <see cref="HashMapStore"/>.</summary>
    public uint BucketHash { get; set; }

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
    public ReadOnlyMemory<byte> LiveValue => Buffer.AsMemory(0, _length);

    /// <summary>
    /// The value. The returned memory never changes: a small value is copied, and a large buffer is never overwritten.
    /// </summary>
    public ReadOnlyMemory<byte> Value =>
        Buffer is { Length: > SmallBytes } large ? large.AsMemory(0, _length) : LiveValue.ToArray();

    /// <summary>A hash of key and value. It does not depend on how the value was written.</summary>
    public ulong Digest { get; private set; }

    /// <summary>A hash of the whole entry. Without revisions, it is that of older releases.</summary>
    public ulong StateDigest => ModRevision == 0 ? Digest : HashMixer.Mix(
        Digest,
        HashMixer.Mix(
            HashMixer.Mix((ulong)CreateRevision, (ulong)ModRevision), HashMixer.Mix((ulong)Version, (ulong)Lease)));

    /// <summary>
    /// The approximate memory of the entry. Quotas use it, so it must depend on key and value only.
    /// </summary>
    public long MemoryBytes => OverheadBytes + (long)Key.Length + _length;

    /// <summary>The memory of the entry that cannot move to the disk. It differs between replicas.</summary>
    public long ResidentBytes =>
        ObjectsBytes + (long)Key.Length + (_movable is null ? _buffer.Length : MovableBytes.ObjectBytes);

    /// <summary>
    /// The entry for a snapshot. The value is valid until the entry is written again. If it is on the disk, it stays
    /// there.
    /// </summary>
    public KvItem LiveItem => Metadata with { Value = (_movable?.Peek() ?? _buffer).AsMemory(0, _length) };

    /// <summary>The entry without its value.</summary>
    public KvItem Metadata => new(Key, default)
    {
        CreateRevision = CreateRevision,
        ModRevision = ModRevision,
        Version = Version,
        Lease = Lease,
    };

    private byte[] Buffer => _movable is null ? _buffer : _movable.Read();

    /// <summary>Sets the revisions, the version and the lease.</summary>
    public void SetMetadata(in KvItem item) =>
        (CreateRevision, ModRevision, Version, Lease) =
            (item.CreateRevision, item.ModRevision, item.Version, item.Lease);

    /// <summary>Replaces the value with a copy of <paramref name="value"/>.</summary>
    public void Put(ReadOnlySpan<byte> value)
    {
        Drop();
        if (!Fits(value.Length))
            _buffer = new byte[RoundedUp(value.Length)];
        value.CopyTo(_buffer);
        _length = value.Length;
        _fullBlocksHash = 0;
        Rehash(from: 0);
    }

    /// <summary>Appends a copy of <paramref name="value"/> to the value.</summary>
    public void Append(ReadOnlySpan<byte> value)
    {
        if (_movable is not null)
            (_buffer, _movable) = (_movable.Take(), null);
        var hashed = _length - (_length % BlockBytes);
        var length = checked(_length + value.Length);
        if (length > _buffer.Length)
        {
            var grown = new byte[(int)Math.Min(Math.Max(length, 2L * _buffer.Length), Array.MaxLength)];
            _buffer.AsSpan(0, _length).CopyTo(grown);
            _buffer = grown;
        }

        value.CopyTo(_buffer.AsSpan(_length));
        _length = length;
        Rehash(hashed);
    }

    /// <summary>Lets the value move to the disk, unless it is short.</summary>
    public void LetMove(ScratchSpace? space)
    {
        if (space is not null && _length >= space.Memory.SmallestBytes)
            (_movable, _buffer) = (new MovableBytes(space, _buffer, _length), []);
    }

    /// <summary>Copies the entry, so that this one can change.</summary>
    /// <param name="space">Where the value of the copy may move; <see langword="null"/>: nowhere.</param>
    public KvEntry Copy(ScratchSpace? space)
    {
        var copy = (KvEntry)MemberwiseClone();
        copy._movable = null;
        copy._buffer = Buffer is { Length: > SmallBytes } large ? large : LiveValue.ToArray();
        copy.LetMove(space);
        return copy;
    }

    /// <summary>Frees the value's place on the disk. The entry must be written before it is read again.</summary>
    public void Drop()
    {
        _movable?.Drop();
        _movable = null;
    }

    /// <summary>Gives the value away if it is on the disk only, like <see cref="Drop"/>.</summary>
    public MovableBytes? TakeColdValue()
    {
        if (_movable is not { IsCold: true } cold)
            return null;
        _movable = null;
        return cold;
    }

    /// <summary>Forgets the value and the metadata of a deleted key.</summary>
    public void Clear()
    {
        (_buffer, _length, _fullBlocksHash) = ([], 0, 0);
        SetMetadata(default);
        Rehash(from: 0);
    }

    /// <summary>Whether the buffer may be overwritten with a value, and is not much too large for it.</summary>
    private bool Fits(int length) => _buffer.Length <= SmallBytes && length <= _buffer.Length
        && RoundedUp(length) >= _buffer.Length - (_buffer.Length / 4);

    private static int RoundedUp(int length) =>
        length > SmallBytes ? length : (length + ArrayAlignment - 1) & -ArrayAlignment;

    private void Rehash(int from)
    {
        for (; _length - from >= BlockBytes; from += BlockBytes)
            _fullBlocksHash += XxHash3.HashToUInt64(_buffer.AsSpan(from, BlockBytes), from + 1L);
        var tail = XxHash3.HashToUInt64(_buffer.AsSpan(from, _length - from), from + 1L);
        Digest = HashMixer.Mix(HashMixer.Mix(_keyHash, (ulong)_length), _fullBlocksHash + tail);
    }
}
