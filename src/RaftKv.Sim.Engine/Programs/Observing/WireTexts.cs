using System.IO.Hashing;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>
/// Describes what programs send to each other, also through TLS. It sees one packet at a time, so the rest of a message
/// that was cut in two has no text.
/// </summary>
internal sealed class WireTexts
{
    /// <summary>A record is at least this long, and its first bytes tell it from all others.</summary>
    private const int RecordStart = 21;

    private readonly Dictionary<UInt128, string> _records = [];
    private string? _encrypting;

    /// <summary>Whether the system has PostgreSQL. Any binary protocol can look like its short messages.</summary>
    public bool HasPostgres { get; init; } = true;

    /// <summary>Describes the messages of RaftKv; null if the system has none.</summary>
    public RaftKvText? RaftKv { get; init; }

    /// <summary>Describes bytes that are not encrypted; empty if they belong to no known protocol.</summary>
    public string OfPlain(ReadOnlySpan<byte> bytes) => OneLine.Of(
        RaftKv?.Of(bytes) ?? HttpText.Of(bytes) ?? Http2Text.Of(bytes) ?? (HasPostgres ? PostgresText.Of(bytes) : null)
        ?? RedisText.Of(bytes) ?? AmqpText.Of(bytes) ?? PayloadText.Of(bytes));

    /// <summary>Notes the bytes that a program gives to TLS. <see cref="Encrypted"/> follows at once.</summary>
    public void Encrypting(ReadOnlySpan<byte> bytes) => _encrypting = OfPlain(bytes);

    public void Encrypted(ReadOnlySpan<byte> records)
    {
        if (_encrypting is { } text && records.Length >= RecordStart)
            _records[XxHash128.HashToUInt128(records[..RecordStart])] = text;
        _encrypting = null;
    }

    /// <summary>Whether bytes only manage their connection, and so are neither a request nor an answer.</summary>
    public bool IsControl(ReadOnlySpan<byte> bytes)
    {
        var text = Describe(bytes);
        if (text is "TLS" or "TLS alert" or "TLS handshake")
            return bytes.Length < RecordStart || !_records.ContainsKey(XxHash128.HashToUInt128(bytes[..RecordStart]));
        var plain = text.StartsWith("TLS: ", StringComparison.Ordinal) ? text["TLS: ".Length..] : text;
        return plain is "100 Continue"
            || (plain is not "HTTP/2 begins" && plain.StartsWith("HTTP/2 ", StringComparison.Ordinal));
    }

    public string Describe(ReadOnlySpan<byte> bytes)
    {
        const byte ChangeCipher = 20, Alert = 21, Handshake = 22, Data = 23;
        if (bytes is not [>= ChangeCipher and <= Data and var type, 3, <= 4, ..])
            return OfPlain(bytes);
        if (bytes.Length >= RecordStart
            && _records.TryGetValue(XxHash128.HashToUInt128(bytes[..RecordStart]), out var text))
            return text.Length == 0 ? "TLS" : $"TLS: {text}";
        return type switch
        {
            Alert => "TLS alert",
            Handshake or ChangeCipher => "TLS handshake",
            _ => "TLS",
        };
    }
}
