using System.Buffers;
using System.IO.Pipelines;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Google.Protobuf;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace RaftKv.Etcd.Calls;

/// <summary>
/// A call by JSON. A call with one response gets it as the body; a stream gets one object a line, each flushed at once.
/// </summary>
internal sealed class JsonCall(IFeatureCollection features, bool isStream, CancellationToken aborted)
    : Call(features.GetRequiredFeature<IHttpResponseBodyFeature>().Writer, timeout: null, aborted)
{
    // Base64 makes keys and values a third longer.
    private const int MaxJsonBytes = MaxRequestBytes / 3 * 4 + 64 * 1024;

    private static readonly JsonFormatter _formatter =
        new(JsonFormatter.Settings.Default.WithPreserveProtoFieldNames(true));

    private static readonly JsonParser _parser = new(JsonParser.Settings.Default.WithIgnoreUnknownFields(true));

    private static readonly JsonWriterOptions _plain = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };
    private readonly IHeaderDictionary _headers = features.GetRequiredFeature<IHttpRequestFeature>().Headers;
    private readonly IHttpResponseFeature _response = features.GetRequiredFeature<IHttpResponseFeature>();
    private readonly PipeReader _reader = features.GetRequiredFeature<IRequestBodyPipeFeature>().Reader;
    private readonly PipeWriter _writer = features.GetRequiredFeature<IHttpResponseBodyFeature>().Writer;
    private bool _hasRead;

    public override string? Token => (string?)_headers["token"] ?? _headers.Authorization;

    public override bool RequiresLeader => _headers["Grpc-Metadata-hasleader"] == "true";

    public override async ValueTask<T?> ReadAsync<T>(MessageParser<T> parser)
        where T : class
    {
        while (true)
        {
            var read = await _reader.ReadAsync(Cancellation);
            var buffer = read.Buffer;
            var consumed = ObjectLength(buffer, read.IsCompleted);
            if (consumed > 0)
            {
                var message = Parse(parser, buffer.Slice(0, consumed));
                _reader.AdvanceTo(buffer.GetPosition(consumed));
                _hasRead = true;
                return message;
            }

            if (buffer.Length > MaxJsonBytes)
                throw EtcdException.TooLarge();
            _reader.AdvanceTo(buffer.Start, buffer.End);
            if (!read.IsCompleted)
                continue;
            // An empty body is an empty request, but it does not continue a stream.
            return _hasRead || isStream ? null : parser.ParseFrom([]);
        }
    }

    public override void Write(IMessage response)
    {
        if (!_response.HasStarted)
            _response.Headers.ContentType = "application/json";
        var text = _formatter.Format(response);
        Write(isStream ? $"{{\"result\":{text}}}\n" : text);
    }

    public override async Task WriteListAsync(IMessage response, int field, IEnumerable<IMessage> items)
    {
        _response.Headers.ContentType = "application/json";
        Write($"{_formatter.Format(response)[..^1].TrimEnd()}, \"{response.Descriptor.Fields[field].Name}\": [");
        var separator = " ";
        foreach (var item in items)
        {
            Write(separator + _formatter.Format(item));
            separator = ", ";
            if (_writer.UnflushedBytes >= ChunkBytes)
                await FlushAsync();
        }

        Write(" ] }");
    }

    public override async ValueTask EndAsync(EtcdException? failure)
    {
        if (failure is null)
            return;
        if (!_response.HasStarted)
        {
            _response.StatusCode = failure.HttpStatus;
            _response.Headers.ContentType = "application/json";
        }

        using (var json = new Utf8JsonWriter(_writer, _plain))
        {
            json.WriteStartObject();
            if (isStream)
            {
                json.WriteStartObject("error");
                json.WriteNumber("grpc_code", (int)failure.Status);
                json.WriteNumber("http_code", failure.HttpStatus);
                json.WriteString("message", failure.Message);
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

        Write("\n");
        await _writer.FlushAsync(CancellationToken.None);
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

    private static T Parse<T>(MessageParser<T> parser, in ReadOnlySequence<byte> json)
        where T : class, IMessage<T>
    {
        try
        {
            return (T)_parser.Parse(Encoding.UTF8.GetString(json), parser.ParseFrom([]).Descriptor);
        }
        catch (Exception malformed) when (malformed is InvalidProtocolBufferException or InvalidOperationException)
        {
            throw Malformed(malformed.Message);
        }
    }

    private static EtcdException Malformed(string detail) =>
        new(GrpcStatus.InvalidArgument, $"the request is malformed: {detail}");

    private void Write(string text) => Encoding.UTF8.GetBytes(text, _writer);
}
