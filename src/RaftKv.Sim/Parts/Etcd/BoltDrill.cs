using System.Buffers.Binary;
using RaftKv.Etcd.Snapshots;
using RaftKv.Sim.Etcd;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Writes trees of any shape, and checks what bbolt demands of a file and our reader does not. Then the reader gets
/// what only bbolt or damage makes: meta pages that differ, and pages that overlap.
/// </summary>
internal sealed class BoltDrill(Rig rig)
{
    private const int PageBytes = BoltMeta.SmallestPageBytes;
    private const int LongestValue = 600;

    /// <summary>Makes a file without a hash. Buckets and rows must be in order.</summary>
    public static byte[] Write(IEnumerable<(byte[] Name, List<BoltElement> Rows)> buckets)
    {
        var pages = new List<byte>();
        var writer = new BoltWriter(PageBytes, pages.AddRange);
        foreach (var (name, rows) in buckets)
        {
            rows.ForEach(row => writer.Add(row.Key, row.Value));
            writer.EndBucket(name);
        }

        var meta = writer.End();
        return [.. meta.Encode(), .. (meta with { Transaction = 1 }).Encode(), .. pages];
    }

    public Task RunAsync()
    {
        var valueBytes = rig.Any(1, 100, LongestValue);
        var rows = Enumerable.Range(1, rig.Any(5, 150))
            .Select(key => new BoltElement(Schema.Encode(key), new byte[rig.Below(valueBytes)])).ToList();
        var file = Write([([(byte)'a'], rows), ([(byte)'b'], [])]);
        CheckMetaPages(file);
        CheckNodes(file, contentBytes: rows.Sum(row => row.Bytes));
        rig.Same("the lengths of the rows", Read(file)["a"].Select(row => row.Bytes), rows.Select(row => row.Bytes));
        ChooseMetaPage([.. file]);
        DamageMetaPage(file[..PageBytes]);
        RefuseNodes();

        rig.Says("the refusal of a short file", RefusalOf(file[..^1]), "but needs");
        rig.Says("that of equal keys", RefusalOf(Write([([1], [rows[0], rows[0]])])), "out of order");
        // The number of further pages: of the empty bucket, and then of the last node.
        file[^((2 * PageBytes) - 12)]++;
        rig.Says("that of nodes that overlap", RefusalOf(file), "used twice");
        file[^(PageBytes - 12)]++;
        rig.Says("that of a node beyond the end", RefusalOf(file), "malformed");
        return Task.CompletedTask;
    }

    private static Dictionary<string, List<BoltElement>> Read(byte[] file)
    {
        using var image = new SnapshotImage(file);
        return image.ReadRows();
    }

    private static string? RefusalOf(byte[] file) => (Rig.FailureOf(() => Read(file)) as InvalidDataException)?.Message;

    private void CheckMetaPages(byte[] file)
    {
        long pages = file.Length / PageBytes;
        for (var number = 0; number < 2; number++)
        {
            var page = file[(number * PageBytes)..];
            var fields = page.Chunk(sizeof(long)).Select(field => BinaryPrimitives.ReadInt64LittleEndian(field));
            var checksum = page[16..72].Aggregate(0xCBF29CE484222325, (hash, each) => (hash ^ each) * 0x100000001B3);
            // Number, kind, version and magic, page size, root, its counter, no free list, end, transaction, FNV-1a.
            long[] expected = [number, 4, 0x2_ED0CDAED, PageBytes, pages - 1, 0, -1, pages, number, (long)checksum];
            rig.Same("a meta page", fields.Take(expected.Length), expected);
        }
    }

    private void CheckNodes(byte[] file, int contentBytes)
    {
        for (var at = 2 * PageBytes; at < file.Length;)
        {
            var bytes = (int)BoltNode.ReadPlace(file.AsSpan(at)).Pages * PageBytes;
            var elements = BoltNode.Read(file.AsMemory(at, bytes))!;
            var used = BoltNode.HeaderBytes + elements.Sum(element => element.Bytes);
            rig.Between("the unused bytes of a node", bytes - used, 0, PageBytes - 1);
            rig.Require(elements.Length != 1, "a node has only one element");
            var isOfSmallRows = elements.All(element => element.Bytes < PageBytes / 8);
            rig.Require(!isOfSmallRows || bytes <= 2 * PageBytes, "a node of small rows takes many pages");
            foreach (var branch in elements.Where(element => element.Child is not null))
            {
                var first = BoltNode.Read(file.AsMemory((int)branch.Child!.Value * PageBytes))![0];
                rig.Require(first.Key.Span.SequenceEqual(branch.Key.Span), "a branch lacks the first key of its child");
            }

            at += bytes;
        }

        rig.Between("the length of a file", file.Length, contentBytes, (contentBytes * 5 / 4) + (7 * PageBytes));
    }

    private void DamageMetaPage(byte[] page)
    {
        for (var place = BoltNode.HeaderBytes; place < BoltMeta.Bytes; place++)
        {
            page[place] ^= 1;
            rig.Equal($"a meta page that is damaged at byte {place}", BoltMeta.Read(page), null);
            page[place] ^= 1;
        }
    }

    /// <summary>A node is a leaf (2), or a branch (1) with a child.</summary>
    private void RefuseNodes()
    {
        for (ushort kind = 0; kind <= 4; kind++)
        {
            var count = rig.Below(2);
            var node = new byte[BoltNode.HeaderBytes + (count * BoltNode.ElementBytes)];
            BoltElement[] elements = [new(default, default) { Child = kind == 2 ? null : 2 }];
            BoltNode.Write(node, page: 3, pages: 1, elements.AsSpan(0, count));
            BoltNode.WriteHeader(node, page: 3, kind, count, furtherPages: 0);
            var isValid = kind == 2 || (kind == 1 && count > 0);
            rig.Equal($"whether a node of kind {kind} is read", BoltNode.Read(node) is not null, isValid);
            rig.Equal("a node that is cut off", BoltNode.Read(node.AsMemory(..^1)), null);
        }
    }

    /// <summary>One meta page takes the empty bucket for the root.</summary>
    private void ChooseMetaPage(byte[] file)
    {
        var meta = BoltMeta.Read(file)!.Value with { Transaction = 5 };
        var other = meta with { Root = meta.Root - 1, Transaction = rig.Any(4UL, 6UL) };
        var place = rig.Below(2) * PageBytes;
        meta.Encode().CopyTo(file, place);
        other.Encode().CopyTo(file, PageBytes - place);
        rig.Equal("the number of buckets", Read(file).Count, other.Transaction > meta.Transaction ? 0 : 2);
    }
}
