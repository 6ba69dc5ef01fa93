using System.Buffers;
using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using Google.Protobuf;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using RaftKv.KeyValue;

namespace RaftKv.Etcd.Calls;

/// <summary>
/// A call by gRPC: HTTP/2, each message behind a prefix of five bytes, the status in the trailers. Kestrel does the
/// rest, so no gRPC framework is needed.
/// </summary>
internal sealed class GrpcCall : HttpCall, IBufferWriter<byte>
{
    private const int PrefixBytes = 5;

    /// <summary>etcd has another error for a request that exceeds its limit by more than this.</summary>
    private const int OverheadBytes = 512 * 1024;

    /// <summary>A shorter request has too few messages to be worth counting.</summary>
    private const int CountedBytes = 4 * 1024;

    private readonly IHeaderDictionary _headers;
    private readonly IHeaderDictionary _trailers;
    private readonly IHttpResponseFeature _response;
    private bool _hasMessage;

    public GrpcCall(IFeatureCollection features, IHeaderDictionary headers, CancellationToken aborted)
        : base(features, Timeout(headers.FirstValue("grpc-timeout")), aborted)
    {
        _headers = headers;
        _response = features.GetRequiredFeature<IHttpResponseFeature>();
        _response.Headers.ContentType = "application/grpc";
        _trailers = features.GetRequiredFeature<IHttpResponseTrailersFeature>().Trailers;
    }

    public override string? Token => _headers.AuthToken();

    public override string? CertificateName => CertifiedName;

    public override bool RequiresLeader => _headers.FirstValue("hasleader") == "true";

    /// <summary>Whether a request is a gRPC call.</summary>
    public static bool Is(IHttpRequestFeature request) =>
        ((string?)request.Headers.ContentType)?.StartsWith("application/grpc", StringComparison.Ordinal) == true;

    public override ValueTask WriteAsync(IMessage response, CancellationToken cancellationToken)
    {
        var bytes = response.CalculateSize();
        WritePrefix(bytes);
        return WriteFieldsAsync(response, bytes, cancellationToken);
    }

    public override async Task WriteListAsync(
        IMessage response, int field, IEnumerable<IMessage> items, CancellationToken cancellationToken)
    {
        var bytes = response.CalculateSize() + items.Sum(
            item => (long)CodedOutputStream.ComputeTagSize(field) + CodedOutputStream.ComputeMessageSize(item));
        if (bytes > int.MaxValue)
            throw new EtcdException(
                GrpcStatus.ResourceExhausted,
                $"grpc: trying to send message larger than max ({bytes} vs. {int.MaxValue})");
        WritePrefix((int)bytes);
        response.WriteTo(this);
        foreach (var item in items)
            await WritePartAsync(field, item, cancellationToken);
    }

    public override ValueTask EndAsync(EtcdException? failure)
    {
        // gRPC's "Trailers-Only". Separate headers would announce an empty body, after which nginx reads no trailers.
        var end = _hasMessage || _response.HasStarted ? _trailers : _response.Headers;
        if (failure is null)
        {
            end.GrpcStatus = "0";
            return default;
        }

        end.GrpcStatus = ((int)failure.Status).ToString(CultureInfo.InvariantCulture);
        end.GrpcMessage = Escape(failure.Message);
        return default;
    }

    // Protobuf asks for a buffer of any size. Once the client has left, Kestrel would give it an empty one, which it
    // would try to fill for ever.
    Span<byte> IBufferWriter<byte>.GetSpan(int sizeHint) => Writer.GetSpan(Math.Max(sizeHint, 1));

    Memory<byte> IBufferWriter<byte>.GetMemory(int sizeHint) => Writer.GetMemory(Math.Max(sizeHint, 1));

    void IBufferWriter<byte>.Advance(int count) => Writer.Advance(count);

    /// <summary>Reads a time such as <c>5S</c> or <c>250m</c>.</summary>
    internal static TimeSpan? Timeout(string? text)
    {
        if (text is null || text.Length is < 2 or > 9
            || !long.TryParse(text.AsSpan(..^1), NumberStyles.None, CultureInfo.InvariantCulture, out var number))
            return null;
        var ticks = text[^1] switch
        {
            'H' => number * TimeSpan.TicksPerHour,
            'M' => number * TimeSpan.TicksPerMinute,
            'S' => number * TimeSpan.TicksPerSecond,
            'm' => number * TimeSpan.TicksPerMillisecond,
            'u' => number * TimeSpan.TicksPerMicrosecond,
            'n' => number / TimeSpan.NanosecondsPerTick,
            _ => -1,
        };
        // Timers take at most 49 days. Nobody waits that long.
        return ticks < 0 || ticks > TimeSpan.TicksPerDay * 49 ? null : TimeSpan.FromTicks(ticks);
    }

    /// <summary>Percent-encodes a text for <c>grpc-message</c>.</summary>
    internal static string Escape(string text)
    {
        if (!text.AsSpan().ContainsAnyExceptInRange(' ', '~') && !text.Contains('%', StringComparison.Ordinal))
            return text;
        var escaped = new StringBuilder();
        foreach (var letter in Encoding.UTF8.GetBytes(text))
        {
            if (letter is >= (byte)' ' and <= (byte)'~' and not (byte)'%')
                escaped.Append((char)letter);
            else
                escaped.Append(CultureInfo.InvariantCulture, $"%{letter:X2}");
        }

        return escaped.ToString();
    }

    public override IMessage? TryParse(
        MessageParser parser, ReadOnlySequence<byte> buffer, bool isComplete, out long length)
    {
        length = TryReadLength(buffer, out var body) && buffer.Length >= PrefixBytes + body ? PrefixBytes + body : 0;
        if (length > 0)
        {
            var message = buffer.Slice(PrefixBytes, body);
            return IsCompressed(buffer)
                ? UnpackAndParse(parser, message)
                : Parse(parser, message, length, inflationBytes: null);
        }

        return isComplete && !buffer.IsEmpty
            ? throw new EtcdException(GrpcStatus.Internal, "the request is cut off")
            : null;
    }

    public override long ExpectedLength(ReadOnlySequence<byte> buffer) =>
        TryReadLength(buffer, out var body) ? PrefixBytes + body : buffer.Length;

    private static bool IsCompressed(in ReadOnlySequence<byte> buffer) =>
        new SequenceReader<byte>(buffer).TryPeek(out var flag) && flag != 0;

    private IMessage? UnpackAndParse(MessageParser parser, in ReadOnlySequence<byte> packed)
    {
        var unpackedBytes = GzipMessage.LengthOf(packed);
        RequireWithinLimit(unpackedBytes, MaxRequestBytes);
        // The health check is outside the account of memory, and its requests are short.
        if (Memory is null && unpackedBytes > CountedBytes)
            throw EtcdException.TooLarge();
        var length = PrefixBytes + packed.Length;
        var inflationBytes = Math.Max(0, unpackedBytes - packed.Length);
        return TryReserveUnpacking(length, inflationBytes)
            ? Parse(parser, GzipMessage.Unpack(packed, (int)unpackedBytes), length, inflationBytes)
            : null;
    }

    private IMessage? Parse(MessageParser parser, in ReadOnlySequence<byte> body, long length, long? inflationBytes)
    {
        var messages = body.Length > CountedBytes
            ? MessageParts.Count(body, parser.ParseFrom(ByteString.Empty).Descriptor)
            : 0;
        if (!TryReserveDecoding(length, messages, inflationBytes: inflationBytes))
            return null;
        try
        {
            return parser.ParseFrom(body);
        }
        catch (InvalidProtocolBufferException malformed)
        {
            throw new EtcdException(GrpcStatus.Internal, $"the request is malformed: {malformed.Message}");
        }
    }

    private bool TryReadLength(in ReadOnlySequence<byte> buffer, out int length)
    {
        length = 0;
        if (buffer.Length < PrefixBytes)
            return false;
        Span<byte> prefix = stackalloc byte[PrefixBytes];
        buffer.Slice(0, PrefixBytes).CopyTo(prefix);
        var isCompressed = prefix[0] != 0;
        if (isCompressed)
            RequireGzip();
        var announced = BinaryPrimitives.ReadUInt32BigEndian(prefix[1..]);
        // The limit is on the unpacked bytes, and gzip lengthens random ones a little.
        RequireWithinLimit(announced, isCompressed ? MaxRequestBytes + OverheadBytes : MaxRequestBytes);
        length = (int)announced;
        return true;
    }

    private void RequireGzip()
    {
        var encoding = _headers.FirstValue("grpc-encoding");
        if (encoding == "gzip")
            return;
        throw encoding is null or "" or "identity"
            ? new EtcdException(GrpcStatus.Internal, "grpc: compressed flag set with identity or empty encoding")
            : new EtcdException(
                GrpcStatus.Unimplemented, $"grpc: Decompressor is not installed for grpc-encoding \"{encoding}\"");
    }

    private void RequireWithinLimit(uint announced, int limit)
    {
        if (announced > MaxRequestBytes + OverheadBytes)
            throw new EtcdException(
                GrpcStatus.ResourceExhausted,
                $"grpc: received message larger than max ({announced} vs. {MaxRequestBytes + OverheadBytes})");
        if (announced > limit)
            throw EtcdException.TooLarge();
    }

    /// <summary>Encodes a long message part by part, so that the connection's buffer never holds all of it.</summary>
    private async ValueTask WriteFieldsAsync(IMessage message, int bytes, CancellationToken cancellationToken)
    {
        if (bytes <= ChunkBytes)
        {
            message.WriteTo(this);
            return;
        }

        MessageParts.Without(message).WriteTo(this);
        foreach (var (field, part) in MessageParts.Of(message))
        {
            if (part is ByteString text)
                await WriteBytesAsync(field, text.Memory, cancellationToken);
            else
                await WritePartAsync(field, (IMessage)part, cancellationToken);
        }
    }

    private async ValueTask WriteBytesAsync(int field, ReadOnlyMemory<byte> bytes, CancellationToken cancellationToken)
    {
        WriteVarint(WireFormat.MakeTag(field, WireFormat.WireType.LengthDelimited));
        WriteVarint((uint)bytes.Length);
        for (var at = 0; at < bytes.Length; at += ChunkBytes)
        {
            BuffersExtensions.Write(this, bytes.Span.Slice(at, Math.Min(ChunkBytes, bytes.Length - at)));
            await FlushChunkAsync(cancellationToken);
        }
    }

    private async ValueTask WritePartAsync(int field, IMessage part, CancellationToken cancellationToken)
    {
        var bytes = part.CalculateSize();
        WriteVarint(WireFormat.MakeTag(field, WireFormat.WireType.LengthDelimited));
        WriteVarint((uint)bytes);
        await WriteFieldsAsync(part, bytes, cancellationToken);
        await FlushChunkAsync(cancellationToken);
    }

    private void WriteVarint(uint number)
    {
        var writer = new SpanWriter(Writer.GetSpan(SpanWriter.MaxVarintBytes));
        writer.Varint(number);
        Writer.Advance(writer.Written);
    }

    private void WritePrefix(int length)
    {
        _hasMessage = true;
        var prefix = Writer.GetSpan(PrefixBytes);
        prefix[0] = 0;
        BinaryPrimitives.WriteInt32BigEndian(prefix[1..], length);
        Writer.Advance(PrefixBytes);
        Traffic?.AddSent(PrefixBytes + length);
    }
}
