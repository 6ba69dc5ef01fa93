using System.Text;

namespace RaftKv.Consensus;

/// <summary>
/// UTF-8 that rejects ill-formed text. The default encoding replaces it by U+FFFD, which could make different keys
/// equal.
/// </summary>
internal static class StrictUtf8
{
    /// <summary>Throws <see cref="EncoderFallbackException"/> or <see cref="DecoderFallbackException"/>.</summary>
    public static readonly UTF8Encoding Encoding = new(false, throwOnInvalidBytes: true);

    public static ReadOnlyMemory<byte>? BytesOrNull(string? text) =>
        text is null ? default(ReadOnlyMemory<byte>?) : Encoding.GetBytes(text);

    public static string? TextOrNull(ReadOnlyMemory<byte>? bytes) =>
        bytes is { } present ? Encoding.GetString(present.Span) : null;
}
