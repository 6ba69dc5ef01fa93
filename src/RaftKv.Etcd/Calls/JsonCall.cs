using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Google.Protobuf;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.WebUtilities;

namespace RaftKv.Etcd.Calls;

/// <summary>
/// A call by JSON. A call with one response gets it as the body; a stream gets one object a line, each flushed at once.
/// </summary>
internal sealed class JsonCall : HttpCall
{
    /// <summary>The parser holds a request as UTF-16: whole, and each string in a builder and as a token.</summary>
    private const int TextBytesPerByte = 6;

    private static readonly JsonParser _parser = new(JsonParser.Settings.Default.WithIgnoreUnknownFields(true));

    private static readonly JsonWriterOptions _plain = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };
    private readonly IHeaderDictionary _headers;
    private readonly IHttpResponseFeature _response;
    private readonly IHttpRequestLifetimeFeature? _lifetime;
    private readonly bool _isStream;

    // Kestrel ends a chunk of HTTP/1.1 with each buffer. So a stream frames its objects itself, and needs no buffer for
    // a whole one.
    private readonly bool _framesChunks;
    private bool _isInsideObject;

    public JsonCall(IFeatureCollection features, bool isStream, CancellationToken aborted)
        : base(features, timeout: null, aborted)
    {
        var request = features.GetRequiredFeature<IHttpRequestFeature>();
        _headers = request.Headers;
        _response = features.GetRequiredFeature<IHttpResponseFeature>();
        _lifetime = features.Get<IHttpRequestLifetimeFeature>();
        _isStream = isStream;
        _framesChunks = isStream && HttpProtocol.IsHttp11(request.Protocol);
        _response.Headers.ContentType = "application/json";
        if (_framesChunks)
            _response.Headers.TransferEncoding = "chunked";
    }

    public override string? Token => _headers.AuthToken();

    public override bool RequiresLeader => _headers.FirstValue("Grpc-Metadata-hasleader") == "true";

    /// <summary>Base64 makes keys and values a third longer.</summary>
    private long MaxTextBytes => (MaxRequestBytes / 3 * 4) + (64 * 1024);

    public override async ValueTask WriteAsync(IMessage response, CancellationToken cancellationToken)
    {
        // A reader that has not asked for progress may take the list of events for granted.
        var pieces = response is Protocol.WatchResponse { IsUnasked: true }
            ? [JsonText.Format(response)[..^1], ",\"events\":[]}"]
            : JsonText.PiecesOf(response);
        await WriteObjectAsync(_isStream ? pieces.Prepend("{\"result\":").Append("}\n") : pieces, cancellationToken);
    }

    public override async Task WriteListAsync(
        IMessage response, int field, IEnumerable<IMessage> items, CancellationToken cancellationToken)
    {
        var start = $"{JsonText.Format(response)[..^1]},\"{response.Descriptor.Fields[field].Name}\":";
        await WriteObjectAsync(JsonText.PiecesOf(items).Prepend(start).Append("}"), cancellationToken);
    }

    /// <summary>Clients such as etcd3gw read each chunk of HTTP as one object.</summary>
    public override ValueTask EndResponseAsync(CancellationToken cancellationToken) => FlushAsync(cancellationToken);

    public override async ValueTask EndAsync(EtcdException? failure)
    {
        // A client must not take half an object for a whole response.
        if (_isInsideObject)
        {
            _lifetime?.Abort();
            return;
        }

        if (failure is not null)
        {
            if (!_response.HasStarted)
                _response.StatusCode = HttpStatusOf(failure);
            await WriteObjectAsync([TextOf(failure)], CancellationToken.None);
        }

        // Kestrel flushes at the end of a response only if it frames the chunks itself.
        if (_framesChunks)
            await Writer.WriteAsync("0\r\n\r\n"u8.ToArray(), CancellationToken.None);
    }

    public override IMessage? TryParse(
        MessageParser parser, ReadOnlySequence<byte> buffer, bool isComplete, out long length)
    {
        length = ObjectLength(buffer, isComplete);
        if ((length > 0 ? length : buffer.Length) > MaxTextBytes)
            throw EtcdException.TooLarge();
        if (length == 0)
            // An empty body is an empty request, but it does not continue a stream.
            return isComplete && !_isStream ? parser.ParseFrom(ByteString.Empty) : null;
        if (!TryReserveDecoding(length, CountObjects(buffer.Slice(0, length)), TextBytesPerByte * length))
            return null;
        var request = Parse(parser, buffer.Slice(0, length));
        return request.CalculateSize() <= MaxRequestBytes ? request : throw EtcdException.TooLarge();
    }

    /// <summary>JSON has no prefix with the length. A stream has nothing to expect between its objects.</summary>
    public override long ExpectedLength(ReadOnlySequence<byte> buffer)
    {
        var text = new SequenceReader<byte>(buffer);
        text.AdvancePastAny(" \t\r\n"u8);
        if (buffer.Length > RequestReader.ShortBytes)
            return Math.Min(_headers.ContentLength ?? buffer.Length, MaxTextBytes);
        return text.End ? 0 : buffer.Length;
    }

    /// <summary>The length of the first JSON object; 0 if it is not complete.</summary>
    private static long ObjectLength(in ReadOnlySequence<byte> buffer, bool isComplete)
    {
        var json = new Utf8JsonReader(
            buffer, isComplete, new JsonReaderState(new JsonReaderOptions { AllowMultipleValues = true }));
        try
        {
            return json.Read() && json.TrySkip() ? json.BytesConsumed : 0;
        }
        catch (JsonException malformed)
        {
            throw Malformed(malformed.Message);
        }
    }

    private static int CountObjects(in ReadOnlySequence<byte> json)
    {
        var reader = new Utf8JsonReader(json);
        var count = 0;
        while (reader.Read())
        {
            if (reader.TokenType == JsonTokenType.StartObject)
                count++;
        }

        return count;
    }

    private static IMessage Parse(MessageParser parser, in ReadOnlySequence<byte> json)
    {
        try
        {
            var request = parser.ParseFrom(ByteString.Empty).Descriptor;
            return _parser.Parse(JsonSpellings.Normalize(json, request), request);
        }
        catch (Exception malformed) when (
            malformed is InvalidProtocolBufferException or InvalidJsonException or InvalidOperationException)
        {
            throw Malformed(malformed.Message);
        }
    }

    /// <summary>The status code for a JSON client.</summary>
    private static int HttpStatusOf(EtcdException failure) => failure.Status switch
    {
        GrpcStatus.InvalidArgument or GrpcStatus.OutOfRange => 400,
        GrpcStatus.Unauthenticated => 401,
        GrpcStatus.PermissionDenied => 403,
        GrpcStatus.NotFound => 404,
        GrpcStatus.Cancelled => 408,
        GrpcStatus.FailedPrecondition => 412,
        GrpcStatus.ResourceExhausted => 429,
        GrpcStatus.Unimplemented => 501,
        GrpcStatus.Unavailable => 503,
        GrpcStatus.DeadlineExceeded => 504,
        _ => 500,
    };

    private static EtcdException Malformed(string detail) =>
        new(GrpcStatus.InvalidArgument, $"the request is malformed: {detail}");

    private string TextOf(EtcdException failure)
    {
        var text = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(text, _plain))
        {
            json.WriteStartObject();
            if (_isStream)
            {
                json.WriteStartObject("error");
                json.WriteNumber("grpc_code", (int)failure.Status);
                json.WriteNumber("http_code", HttpStatusOf(failure));
                json.WriteString("message", failure.Message);
                json.WriteString("http_status", ReasonPhrases.GetReasonPhrase(HttpStatusOf(failure)));
                json.WriteEndObject();
            }
            else
            {
                json.WriteString("error", failure.Message);
                json.WriteString("message", failure.Message);
                json.WriteNumber("code", (int)failure.Status);
            }

            json.WriteEndObject();
        }

        return $"{Encoding.UTF8.GetString(text.WrittenSpan)}\n";
    }

    private async ValueTask WriteObjectAsync(IEnumerable<string> pieces, CancellationToken cancellationToken)
    {
        _isInsideObject = true;
        if (_framesChunks)
            Encoding.UTF8.GetBytes($"{pieces.Sum(piece => (long)Encoding.UTF8.GetByteCount(piece)):x}\r\n", Writer);
        foreach (var piece in pieces)
        {
            Write(piece);
            await FlushChunkAsync(cancellationToken);
        }

        // Write would ask for a buffer of any size. Before the first flush, Kestrel may answer that with an empty one.
        if (_framesChunks)
            Encoding.UTF8.GetBytes("\r\n", Writer);
        _isInsideObject = false;
    }

    private void Write(string text)
    {
        var bytes = Encoding.UTF8.GetBytes(text, Writer);
        Traffic?.AddSent(bytes);
    }
}
