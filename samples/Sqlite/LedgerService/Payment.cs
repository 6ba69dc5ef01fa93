using System.Text.Json;

namespace Samples;

/// <summary>The only command. The client chooses its id, and sends the same one with each retry.</summary>
public sealed record Payment(string Id, string Account, int Amount, string? Memo = null)
{
    private const int LongestName = 100;
    private const int LongestMemo = 100_000;

    public static Payment? FromBytes(ReadOnlyMemory<byte> bytes) => JsonSerializer.Deserialize<Payment>(bytes.Span);

    public byte[] ToBytes() => JsonSerializer.SerializeToUtf8Bytes(this);

    public string? Problem() =>
        Id?.Length is not (> 0 and <= LongestName) ? $"id needs 1 to {LongestName} characters"
        : Account?.Length is not (> 0 and <= LongestName) ? $"account needs 1 to {LongestName} characters"
        : Memo?.Length > LongestMemo ? $"memo has more than {LongestMemo} characters"
        : null;
}

/// <summary>The result of a payment or a query.</summary>
public sealed record Account(long Balance, long Payments);
