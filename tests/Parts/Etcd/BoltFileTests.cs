using System.Buffers.Binary;
using System.Text;
using FsCheck.Xunit;
using RaftKv.Etcd.Snapshots;
using RaftKv.Rigs;
using RaftKv.Sim.Checks.Etcd;
using Xunit;

namespace RaftKv.Parts.Etcd;

/// <summary>What bbolt demands of a file that we write, and what our reader does with any other.</summary>
public sealed class BoltFileTests
{
    private const int PageBytes = BoltMeta.SmallestPageBytes;

    private readonly byte[] _file = FileWith(RowsOf([1, 2, 3]));

    [Property(EndSize = 200)]
    public void Any_rows_come_back(byte[] sizes)
    {
        var rows = RowsOf(sizes);

        var found = Read(FileWith(rows))["a"];

        Assert.Equal(rows.Select(row => row.Key.ToArray()), found.Select(row => row.Key.ToArray()));
        Assert.Equal(rows.Select(row => row.Bytes), found.Select(row => row.Bytes));
    }

    [Property(EndSize = 200)]
    public void No_node_has_an_unused_page_and_each_branch_has_the_first_key_of_its_child(byte[] sizes)
    {
        var file = FileWith(RowsOf(sizes));

        for (var at = 2 * PageBytes; at < file.Length;)
        {
            var bytes = (int)BoltNode.ReadLocation(file.AsSpan(at)).Pages * PageBytes;
            var elements = BoltNode.Read(file.AsMemory(at, bytes))!;
            Assert.InRange(bytes - BoltNode.HeaderBytes - elements.Sum(element => element.Bytes), 0, PageBytes - 1);
            foreach (var branch in elements.Where(element => element.Child is not null))
            {
                var first = BoltNode.Read(file.AsMemory((int)branch.Child!.Value * PageBytes))![0];
                Assert.Equal(first.Key.ToArray(), branch.Key.ToArray());
            }

            at += bytes;
        }
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void A_meta_page_has_the_fields_of_bbolt(int number)
    {
        long pages = _file.Length / PageBytes;
        var page = _file[(number * PageBytes)..];
        var fields = page.Chunk(sizeof(long)).Select(field => BinaryPrimitives.ReadInt64LittleEndian(field));
        var checksum = page[16..72].Aggregate(0xCBF29CE484222325, (hash, each) => (hash ^ each) * 0x100000001B3);

        // Number, kind, version and magic, page size, root, its counter, no free list, end, transaction, FNV-1a.
        long[] expected = [number, 4, 0x2_ED0CDAED, PageBytes, pages - 1, 0, -1, pages, number, (long)checksum];
        Assert.Equal(expected, fields.Take(expected.Length));
    }

    [Fact]
    public void Each_damaged_byte_of_a_meta_page_is_noticed()
    {
        for (var place = BoltNode.HeaderBytes; place < BoltMeta.Bytes; place++)
        {
            var page = _file[..PageBytes];
            page[place] ^= 1;
            Assert.Null(BoltMeta.Read(page));
        }
    }

    [Theory]
    [InlineData(0, 1, false)]
    [InlineData(1, 0, false)]
    [InlineData(1, 1, true)]
    [InlineData(2, 0, true)]
    [InlineData(2, 1, true)]
    [InlineData(3, 1, false)]
    public void A_node_is_a_leaf_or_a_branch_with_a_child(ushort kind, int count, bool isValid)
    {
        var node = new byte[BoltNode.HeaderBytes + (count * BoltNode.ElementBytes)];
        BoltElement[] elements = [new(default, default) { Child = kind == 2 ? null : 2 }];
        BoltNode.Write(node, page: 3, pages: 1, elements.AsSpan(0, count));
        BoltNode.WriteHeader(node, page: 3, kind, count, furtherPages: 0);

        Assert.Equal(isValid, BoltNode.Read(node) is not null);
        Assert.Null(BoltNode.Read(node.AsMemory(..^1)));
    }

    [Fact]
    public void A_short_file_is_refused() => Fails.With<InvalidDataException>("but needs", () => Read(_file[..^1]));

    [Fact]
    public void Equal_keys_are_refused() =>
        Fails.With<InvalidDataException>("out of order", () => Read(FileWith([.. RowsOf([1]), .. RowsOf([1])])));

    [Theory]
    [InlineData(2, "used twice")]
    [InlineData(1, "malformed")]
    public void A_node_that_claims_the_next_page_is_refused(int pageFromEnd, string cause)
    {
        const int OffsetOfFurtherPages = 12;
        _file[^((pageFromEnd * PageBytes) - OffsetOfFurtherPages)]++;

        Fails.With<InvalidDataException>(cause, () => Read(_file));
    }

    /// <summary>Makes a file without a hash. Buckets and rows must be in order.</summary>
    internal static byte[] Write(IDictionary<string, List<BoltElement>> buckets)
    {
        var pages = new List<byte>();
        var writer = new BoltWriter(PageBytes, pages.AddRange);
        foreach (var (name, rows) in buckets)
        {
            rows.ForEach(row => writer.Add(row.Key, row.Value));
            writer.EndBucket(Encoding.ASCII.GetBytes(name));
        }

        var meta = writer.End();
        return [.. meta.Encode(), .. (meta with { Transaction = 1 }).Encode(), .. pages];
    }

    private static List<BoltElement> RowsOf(byte[] sizes) =>
        [.. sizes.Select((size, key) => new BoltElement(Schema.Encode(key), new byte[size * size / 100]))];

    private static byte[] FileWith(List<BoltElement> rows) =>
        Write(new SortedList<string, List<BoltElement>> { ["a"] = rows, ["b"] = [] });

    private static Dictionary<string, List<BoltElement>> Read(byte[] file)
    {
        using var image = new SnapshotImage(file);
        return image.ReadRows();
    }
}
