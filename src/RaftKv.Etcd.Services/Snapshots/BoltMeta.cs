using System.Buffers.Binary;
using System.Numerics;

namespace RaftKv.Etcd.Snapshots;

/// <summary>
/// A meta page of a bbolt file, which is etcd's database. The file begins with two of them, and the valid one with the
/// higher transaction counts. All numbers are little endian.
/// </summary>
/// <param name="PageBytes">The size of a page.</param>
/// <param name="Root">The page with the root of the tree of buckets.</param>
/// <param name="Pages">The number of pages in use. The file may be longer.</param>
/// <param name="Transaction">The number of the transaction that wrote this page.</param>
internal readonly record struct BoltMeta(int PageBytes, ulong Root, ulong Pages, ulong Transaction)
{
    /// <summary>The length with the header of the page.</summary>
    public const int Bytes = ChecksumAt + sizeof(ulong);

    public const int SmallestPageBytes = 512;
    public const int LargestPageBytes = 16 << 20;

    private const uint Magic = 0xED0CDAED;
    private const uint Version = 2;
    private const ushort MetaFlag = 4;

    private const int MagicAt = BoltNode.HeaderBytes;
    private const int VersionAt = 20;
    private const int PageBytesAt = 24;
    private const int RootAt = 32;
    private const int FreeListAt = 48;
    private const int PagesAt = 56;
    private const int TransactionAt = 64;
    private const int ChecksumAt = 72;

    /// <summary>
    /// Follows the fields of each meta page that RaftKv writes. bbolt ignores these bytes, and zeroes them when it
    /// writes or copies the page. So no snapshot of a real etcd has them, even if that began with one of RaftKv.
    /// </summary>
    private static ReadOnlySpan<byte> OwnMark => "RaftKv"u8;

    /// <summary>Whether RaftKv has written a meta page.</summary>
    public static bool HasOwnMark(ReadOnlySpan<byte> page) => page.Length > Bytes && page[Bytes..].StartsWith(OwnMark);

    /// <summary>Whether a page was meant to be a meta page.</summary>
    public static bool HasMagic(ReadOnlySpan<byte> page) =>
        page.Length >= VersionAt && BinaryPrimitives.ReadUInt32LittleEndian(page[MagicAt..]) == Magic;

    /// <summary>Reads a meta page; <see langword="null"/> if it is not valid.</summary>
    public static BoltMeta? Read(ReadOnlySpan<byte> page)
    {
        if (page.Length < Bytes || !HasMagic(page)
            || BinaryPrimitives.ReadUInt32LittleEndian(page[VersionAt..]) != Version
            || BinaryPrimitives.ReadUInt64LittleEndian(page[ChecksumAt..]) != ChecksumOf(page))
            return null;
        var pageBytes = BinaryPrimitives.ReadInt32LittleEndian(page[PageBytesAt..]);
        return pageBytes is >= SmallestPageBytes and <= LargestPageBytes && BitOperations.IsPow2(pageBytes)
            ? new BoltMeta(
                pageBytes, BinaryPrimitives.ReadUInt64LittleEndian(page[RootAt..]),
                BinaryPrimitives.ReadUInt64LittleEndian(page[PagesAt..]),
                BinaryPrimitives.ReadUInt64LittleEndian(page[TransactionAt..]))
            : null;
    }

    /// <summary>Writes the checksum of a meta page.</summary>
    public static void Seal(Span<byte> page) =>
        BinaryPrimitives.WriteUInt64LittleEndian(page[ChecksumAt..], ChecksumOf(page));

    /// <summary>Encodes the page. Its number is 0 for an even transaction, and 1 for an odd one.</summary>
    public byte[] Encode()
    {
        var page = new byte[PageBytes];
        BoltNode.WriteHeader(page, Transaction % 2, MetaFlag, 0, 0);
        BinaryPrimitives.WriteUInt32LittleEndian(page.AsSpan(MagicAt), Magic);
        BinaryPrimitives.WriteUInt32LittleEndian(page.AsSpan(VersionAt), Version);
        BinaryPrimitives.WriteInt32LittleEndian(page.AsSpan(PageBytesAt), PageBytes);
        BinaryPrimitives.WriteUInt64LittleEndian(page.AsSpan(RootAt), Root);
        // As in etcd's own files, there is no list of free pages. The reader finds them.
        BinaryPrimitives.WriteUInt64LittleEndian(page.AsSpan(FreeListAt), ulong.MaxValue);
        BinaryPrimitives.WriteUInt64LittleEndian(page.AsSpan(PagesAt), Pages);
        BinaryPrimitives.WriteUInt64LittleEndian(page.AsSpan(TransactionAt), Transaction);
        Seal(page);
        OwnMark.CopyTo(page.AsSpan(Bytes));
        return page;
    }

    /// <summary>FNV-1a with 64 bits.</summary>
    private static ulong ChecksumOf(ReadOnlySpan<byte> page)
    {
        var hash = 14695981039346656037UL;
        foreach (var each in page[MagicAt..ChecksumAt])
            hash = unchecked((hash ^ each) * 1099511628211UL);
        return hash;
    }
}
