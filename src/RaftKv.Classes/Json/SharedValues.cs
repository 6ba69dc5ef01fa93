using System.Buffers.Text;
using System.IO.Hashing;
using System.Runtime.InteropServices;
using System.Text.Json;

namespace RaftKv.Classes.Json;

/// <summary>The values of a <see cref="GraphReader"/> to which references and later lines may refer.</summary>
internal sealed class SharedValues
{
    private const int LongTextLength = 64;
    private const int RecentTexts = 1024;

    // Null if nothing refers to values in that way. Most states share nothing, and the tables would be large.
    private readonly List<object>? _byNumber;
    private readonly Dictionary<int, object>? _byOffset;

    // The offsets of the contents in later lines, by the numbers or the offsets of their values.
    private readonly Dictionary<int, int> _contents = [];

    // The offsets to which references refer; null if every value is kept.
    private readonly HashSet<int>? _targets;
    private string?[]? _texts;

    public SharedValues(ReadOnlyMemory<byte> bytes, bool keepsAll)
    {
        var span = bytes.Span;
        _targets = keepsAll ? null : FindTargets(span);
        if (span.IndexOf(ReferenceStart) >= 0)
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

    private static ReadOnlySpan<byte> ReferenceStart => "{\"$at\":"u8;

    public object? At(int offset) => _byOffset?.GetValueOrDefault(offset);

    public object Numbered(int number) => _byNumber![number];

    /// <summary>Returns an equal long string that was read before. Its copies could fill the heap.</summary>
    public string Share(string text)
    {
        if (text.Length < LongTextLength)
            return text;
        _texts ??= new string?[RecentTexts];
        // The hash is the same in every process, so a start needs no more memory than the check of its snapshot.
        ref var recent = ref _texts[XxHash3.HashToUInt64(MemoryMarshal.AsBytes(text.AsSpan())) % RecentTexts];
        if (recent != text)
            recent = text;
        return recent;
    }

    public void AddBytes(byte[] value, int offset) => Keep(value, offset);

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
            Keep(value, offset);
        return isDeferred;
    }

    private static HashSet<int> FindTargets(ReadOnlySpan<byte> bytes)
    {
        HashSet<int> targets = [];
        foreach (var part in bytes.Split(ReferenceStart))
        {
            if (Utf8Parser.TryParse(bytes[part], out int target, out _))
                targets.Add(target);
        }

        return targets;
    }

    private void Keep(object value, int offset)
    {
        if (_targets is null || _targets.Contains(offset))
            _byOffset?.Add(offset, value);
    }
}
