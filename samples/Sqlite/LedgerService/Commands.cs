using System.Text.Json;

namespace Samples;

/// <summary>The format of the commands in the log.</summary>
public static class Commands
{
    private static readonly JsonSerializerOptions _format = new()
    {
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
    };

    public static byte[] ToBytes(this Payment payment) => JsonSerializer.SerializeToUtf8Bytes(payment, _format);

    /// <exception cref="JsonException">This build does not know the format.</exception>
    public static Payment Read(ReadOnlyMemory<byte> command) =>
        JsonSerializer.Deserialize<Payment>(command.Span, _format) ?? throw new JsonException("The payment is null.");
}
