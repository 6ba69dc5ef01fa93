using System.IO.Compression;
using System.Text;

namespace RaftKv.Linearizability.Formats;

/// <summary>The content of a file. It is read once from front to back, so the file may be a pipe.</summary>
internal static class Content
{
    // Histories shrink to a tenth or a fiftieth. Endless repetition shrinks to a thousandth.
    public const int GrowthMax = 200;
    public const int GrowthFreeBytes = 32 << 20;

    private static readonly byte[] _mark = "\0the end of the gzip file"u8.ToArray();

    private delegate int Reader(Span<byte> buffer);

    /// <summary>Decompresses the file if it is gzipped. Reading throws <see cref="InvalidDataException"/>.</summary>
    public static Stream Open(Stream file)
    {
        var (head, whole) = Peek(file, 2);
        return head is [0x1F, 0x8B] ? Unzip(whole) : whole;
    }

    /// <summary>Like <see cref="Open"/>, for text in UTF-8, or in the encoding of its byte order mark.</summary>
    /// <remarks>A reader that found the mark itself would silently replace invalid text.</remarks>
    public static StreamReader OpenText(Stream file, DecoderFallback invalid, int bufferBytes)
    {
        var (head, whole) = Peek(Open(file), 4);
        string[] names = ["utf-32", "utf-32BE", "utf-16", "utf-16BE"];
        var name = names.FirstOrDefault(each => head.AsSpan().StartsWith(Encoding.GetEncoding(each).Preamble), "utf-8");
        var encoding = Encoding.GetEncoding(name, EncoderFallback.ReplacementFallback, invalid);
        return new StreamReader(whole, encoding, detectEncodingFromByteOrderMarks: false, bufferBytes);
    }

    private static (byte[] Head, Stream Whole) Peek(Stream file, int bytes)
    {
        var head = new byte[bytes];
        head = head[..file.ReadAtLeast(head, head.Length, throwOnEndOfStream: false)];
        return (head, new ReadOnlyStream(Concat(new MemoryStream(head), file)));
    }

    private static Reader Concat(Stream first, Stream second) =>
        buffer => first.Read(buffer) is > 0 and var read ? read : second.Read(buffer);

    // GZipStream accepts a file that was cut between two blocks, and ignores bytes that follow a member. So one more
    // member with a mark follows the file. The mark arrives only if the file consists of whole members (RFC 1952).
    // The runtime's strict validation is a switch of the whole process, which a library must not set.
    private static ReadOnlyStream Unzip(Stream file)
    {
        var marked = Concat(file, ZippedMark());
        long zipped = 0, unzipped = 0;
        var plain = new GZipStream(new ReadOnlyStream(Counted), CompressionMode.Decompress);
        var held = new byte[64 * 1024];
        int start = 0, end = 0;
        return new ReadOnlyStream(buffer =>
        {
            while (end - start <= _mark.Length)
            {
                held.AsSpan(start..end).CopyTo(held);
                (start, end) = (0, end - start);
                var read = Inflate(plain, held.AsSpan(end));
                if (read == 0)
                    return held.AsSpan(..end).SequenceEqual(_mark) ? 0 : throw Damaged();
                end += read;
                if ((unzipped += read) > Math.Max(GrowthFreeBytes, GrowthMax * zipped))
                {
                    throw new InvalidDataException(
                        $"the gzip data grows to more than {GrowthMax} times its size; "
                        + "if it really is a history, decompress it first");
                }
            }

            var length = Math.Min(buffer.Length, end - start - _mark.Length);
            held.AsSpan(start, length).CopyTo(buffer);
            start += length;
            return length;
        });

        int Counted(Span<byte> buffer)
        {
            var read = marked(buffer);
            zipped += read;
            return read;
        }
    }

    private static int Inflate(GZipStream plain, Span<byte> buffer)
    {
        try
        {
            return plain.Read(buffer);
        }
        catch (InvalidDataException)
        {
            throw Damaged();
        }
    }

    private static InvalidDataException Damaged() => new("the gzip data is damaged or truncated");

    private static MemoryStream ZippedMark()
    {
        var zipped = new MemoryStream();
        using (var zip = new GZipStream(zipped, CompressionLevel.Fastest, leaveOpen: true))
            zip.Write(_mark);
        zipped.Position = 0;
        return zipped;
    }

    private sealed class ReadOnlyStream(Reader read) : Stream
    {
        public override bool CanRead => true;

        public override bool CanSeek => false;

        public override bool CanWrite => false;

        public override long Length => throw new NotSupportedException();

        public override long Position
        {
            get => throw new NotSupportedException();
            set => throw new NotSupportedException();
        }

        public override int Read(Span<byte> buffer) => read(buffer);

        public override int Read(byte[] buffer, int offset, int count) => read(buffer.AsSpan(offset, count));

        public override void Flush()
        {
        }

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

        public override void SetLength(long value) => throw new NotSupportedException();

        public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();
    }
}
