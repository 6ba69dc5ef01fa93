using System.Buffers.Binary;
using System.Security.Cryptography;
using RaftKv.Consensus;

namespace RaftKv.KeyValue;

/// <summary>A call with an idempotency key has a mark and a hash of that key before its arguments.</summary>
internal static class KeyedCalls
{
    private const int KeyBytes = 16;

    /// <summary>An overlong number. No argument has such a length, so release 0.13.0 rejects the call.</summary>
    private static ReadOnlySpan<byte> Mark => [0x80, 0x00];

    /// <exception cref="ArgumentException">The key has half of a surrogate pair.</exception>
    public static KvRequest Of(KvRequest call, string key)
    {
        var hash = SHA256.HashData(StrictUtf8.Encoding.GetBytes(key));
        return call with { Value = (byte[])[.. Mark, .. hash.AsSpan(0, KeyBytes), .. call.Value.Span] };
    }

    /// <returns><see langword="null"/> if the call has no key.</returns>
    public static UInt128? KeyOf(KvRequest call) =>
        call.Operation == KvOperation.Call && call.Value.Length >= Mark.Length + KeyBytes
        && call.Value.Span.StartsWith(Mark)
            ? BinaryPrimitives.ReadUInt128LittleEndian(call.Value.Span[Mark.Length..])
            : null;

    /// <summary>The value of a call without its key.</summary>
    public static ReadOnlyMemory<byte> ArgumentsOf(KvRequest call) =>
        KeyOf(call) is null ? call.Value : call.Value[(Mark.Length + KeyBytes)..];
}
