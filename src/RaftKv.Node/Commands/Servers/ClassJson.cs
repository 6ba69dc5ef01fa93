using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Server;

namespace RaftKv.Node.Commands;

/// <summary>The JSON of <c>inspect</c> for a replicated class. Scripts rely on its field names.</summary>
internal sealed class ClassJson : IDisposable
{
    /// <summary>A large state goes to the output in pieces of this size.</summary>
    private const int PieceBytes = 64 << 10;

    private static readonly JsonReaderOptions _reading =
        new() { MaxDepth = StoredCalls.MaxDepth, AllowMultipleValues = true };

    private readonly ArrayBufferWriter<byte> _piece = new();
    private readonly TextWriter _output;
    private readonly StoredCalls _calls;
    private readonly Utf8JsonWriter _json;

    private ClassJson(TextWriter output, StoredCalls calls, bool isIndented)
    {
        _output = output;
        _calls = calls;
        _json = new Utf8JsonWriter(
            _piece, new() { Indented = isIndented, Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping });
    }

    public static string TextOf(DateTimeOffset time) =>
        time.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    /// <summary>Describes a command or the beginning of a version in one line.</summary>
    public static string OfStep(ClassStep step, StoredCalls calls)
    {
        using var line = new StringWriter();
        using (var writer = new ClassJson(line, calls, isIndented: false))
            writer.Write(step);
        return line.ToString();
    }

    /// <summary>Prints a class from its snapshot.</summary>
    public static void WriteState(TextWriter output, ClassState hosted, LogIndex index, ReadOnlyMemory<byte> snapshot)
    {
        using (var writer = new ClassJson(output, new StoredCalls(hosted.Version), isIndented: true))
            writer.Write(hosted, index, snapshot);
        output.WriteLine();
    }

    public void Dispose()
    {
        Flush();
        _json.Dispose();
    }

    /// <summary>Finds the offsets to which the references in a value point.</summary>
    private static HashSet<long> SharedOffsetsIn(ReadOnlySpan<byte> value)
    {
        HashSet<long> offsets = [];
        var reader = new Utf8JsonReader(value, _reading);
        while (reader.Read())
        {
            if (reader.TokenType == JsonTokenType.PropertyName && reader.ValueTextEquals("$at"u8) && reader.Read()
                && reader.TokenType == JsonTokenType.Number && reader.TryGetInt64(out var offset))
                offsets.Add(offset);
        }

        return offsets;
    }

    private void Write(ClassStep step)
    {
        _json.WriteStartObject();
        _json.WriteNumber("number", step.Number);
        _json.WriteNumber("entry", step.Index.Value);
        _json.WriteString("time", step.Time is { } time ? TextOf(time) : null);
        _json.WriteNumber("version", step.Version.Number);
        WriteCall(step.Call!);
        _json.WriteBoolean("committed", step.IsCommitted);
        _json.WriteEndObject();
    }

    private void Write(ClassState hosted, LogIndex index, ReadOnlyMemory<byte> snapshot)
    {
        var keys = hosted.HasVersion ? IdempotencyKeys.Skip(ref snapshot).Count : 0;
        var timers = hosted.HasVersion ? ClassTimers.Take(ref snapshot) : new ClassTimers();
        _json.WriteStartObject();
        _json.WriteString("class", hosted.Name);
        _json.WriteNumber("version", hosted.Version.Number);
        _json.WriteNumber("commands", hosted.Commands);
        _json.WriteNumber("entry", index.Value);
        _json.WriteString("time", hosted.TimeMs > 0 ? TextOf(ClassStamp.TimeOf(hosted.TimeMs)) : null);
        if (keys > 0)
            _json.WriteNumber("idempotencyKeys", keys);
        _json.WritePropertyName("state");
        WriteValue(snapshot.Span);
        _json.WriteStartArray("timers");
        foreach (var (number, dueMs, call) in timers.All)
        {
            _json.WriteStartObject();
            _json.WriteNumber("number", number);
            _json.WriteString("due", TextOf(ClassStamp.TimeOf(dueMs)));
            WriteCall(call);
            _json.WriteEndObject();
        }

        _json.WriteEndArray();
        _json.WriteEndObject();
    }

    private void WriteCall(KvRequest call)
    {
        _json.WriteString("method", call.Method);
        _json.WriteStartArray("arguments");
        foreach (var argument in LeaderCalls.Include(call) ? [] : StoredCalls.ArgumentsOf(call))
            WriteValue(argument.Span);
        _json.WriteEndArray();
    }

    /// <summary>Writes a stored value. The default serializer puts deeply linked objects into further lines.</summary>
    private void WriteValue(ReadOnlySpan<byte> value)
    {
        if (!_calls.IsJson(value))
        {
            _json.WriteStartObject();
            _json.WriteBase64String("$base64", value);
            _json.WriteEndObject();
            return;
        }

        var shared = SharedOffsetsIn(value);
        var reader = new Utf8JsonReader(value, _reading);
        reader.Read();
        if (!value.Contains((byte)'\n'))
        {
            Copy(ref reader, shared);
            return;
        }

        _json.WriteStartObject();
        _json.WritePropertyName("$value");
        Copy(ref reader, shared);
        _json.WriteStartArray("$linked");
        while (reader.Read())
            Copy(ref reader, shared);
        _json.WriteEndArray();
        _json.WriteEndObject();
    }

    /// <summary>Copies a value. A shared one gets its offset as <c>$id</c>, for the references to it.</summary>
    private void Copy(ref Utf8JsonReader reader, HashSet<long> shared)
    {
        var isObject = reader.TokenType == JsonTokenType.StartObject;
        var isShared = shared.Contains(reader.TokenStartIndex);
        if (isObject || isShared)
            _json.WriteStartObject();
        if (isShared)
            _json.WriteNumber("$id", reader.TokenStartIndex);
        if (isShared && !isObject)
            _json.WritePropertyName("$value");
        CopyContent(ref reader, shared);
        if (isObject || isShared)
            _json.WriteEndObject();
        if (_json.BytesPending + _piece.WrittenCount >= PieceBytes)
            Flush();
    }

    private void CopyContent(ref Utf8JsonReader reader, HashSet<long> shared)
    {
        switch (reader.TokenType)
        {
            case JsonTokenType.StartObject:
                while (reader.Read() && reader.TokenType != JsonTokenType.EndObject)
                {
                    _json.WritePropertyName(reader.GetString()!);
                    reader.Read();
                    Copy(ref reader, shared);
                }

                break;
            case JsonTokenType.StartArray:
                _json.WriteStartArray();
                while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
                    Copy(ref reader, shared);
                _json.WriteEndArray();
                break;
            default:
                JsonElement.ParseValue(ref reader).WriteTo(_json);
                break;
        }
    }

    private void Flush()
    {
        _json.Flush();
        _output.Write(Encoding.UTF8.GetString(_piece.WrittenSpan));
        _piece.ResetWrittenCount();
    }
}
