using System.Text.Json;

namespace RaftKv.Classes.Json;

/// <summary>The values of a <see cref="GraphReader"/> to which references and later lines may refer.</summary>
internal sealed class SharedValues
{
    // Null if nothing refers to values in that way. Most states share nothing, and the tables would be large.
    private readonly List<object>? _byNumber;
    private readonly Dictionary<int, object>? _byOffset;

    // The offsets of the contents in later lines, by the numbers or the offsets of their values.
    private readonly Dictionary<int, int> _contents = [];

    public SharedValues(ReadOnlyMemory<byte> bytes)
    {
        var span = bytes.Span;
        if (span.IndexOf("{\"$at\":"u8) >= 0)
            _byOffset = [];
        if (span.IndexOf("{\"$ref\":"u8) >= 0)
            _byNumber = [];
        foreach (var line in span.Split((byte)'\n'))
        {
            if (line.Start.Value == 0)
                continue;
            var json = new Utf8JsonReader(span[line]);
            while (json.Read() && json.TokenType != JsonTokenType.Number)
                continue;
            var owner = json.GetInt32();
            var isOffset = json.CurrentDepth > 1;
            if (isOffset)
                json.Read();
            else
                _byNumber ??= [];
            json.Read();
            _contents.Add(owner, line.Start.Value + (int)json.TokenStartIndex);
        }
    }

    /// <summary>The values that are still empty, each with the offset of its content.</summary>
    public Queue<(object Value, int Offset)> Unfilled { get; } = [];

    /// <summary>Whether the reader has skipped values, so that it cannot count them.</summary>
    public bool HasGaps { get; set; }

    public object? At(int offset) => _byOffset?.GetValueOrDefault(offset);

    public object Numbered(int number) => _byNumber![number];

    public void AddBytes(byte[] value, int offset) => _byOffset?.Add(offset, value);

    /// <summary>Adds an object or a collection that begins.</summary>
    /// <returns>Whether its content is in a later line.</returns>
    public bool Add(object value, int offset, bool hasIdentity)
    {
        if (_byNumber is not null && HasGaps)
            throw new InvalidDataException("no field can be removed from shared objects that have no version yet");
        var isDeferred = _contents.TryGetValue(_byNumber?.Count ?? offset, out var content);
        if (isDeferred)
            Unfilled.Enqueue((value, content));
        _byNumber?.Add(value);
        if (hasIdentity)
            _byOffset?.Add(offset, value);
        return isDeferred;
    }
}
