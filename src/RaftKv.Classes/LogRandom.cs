using System.Buffers.Binary;
using System.IO.Hashing;
using RaftKv.KeyValue;

namespace RaftKv.Classes;

/// <summary>
/// The random numbers of one command: hashes of a counter, under the seed in its entry. Replays need the same numbers
/// with every runtime, so no draw uses the generator of the base class.
/// </summary>
internal sealed class LogRandom(CallInput input) : Random(Seed: 0)
{
    private long _draws;

    public override int Next() => (int)NextInt64(0, int.MaxValue);

    public override int Next(int maxValue) => (int)NextInt64(0, maxValue);

    public override int Next(int minValue, int maxValue) => (int)NextInt64(minValue, maxValue);

    public override long NextInt64() => NextInt64(0, long.MaxValue);

    public override long NextInt64(long maxValue) => NextInt64(0, maxValue);

    public override long NextInt64(long minValue, long maxValue)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(minValue, maxValue);
        var width = (UInt128)((Int128)maxValue - minValue);
        return width == 0 ? minValue : (long)(minValue + (Int128)(NextBits() % width));
    }

    public override double NextDouble() => NextInt64(1L << 53) / (double)(1L << 53);

    public override float NextSingle() => NextInt64(1 << 24) / (float)(1 << 24);

    public override void NextBytes(byte[] buffer) => NextBytes(buffer.AsSpan());

    public override void NextBytes(Span<byte> buffer)
    {
        foreach (ref var next in buffer)
            next = (byte)(NextBits() & byte.MaxValue);
    }

    /// <summary>A UUID of version 7 (RFC 9562): 48 bits of time, the version, the variant, and random bits.</summary>
    public Guid NextGuid()
    {
        Span<byte> bytes = stackalloc byte[16];
        BinaryPrimitives.WriteUInt128BigEndian(bytes, ((UInt128)input.TimeMs << 80) | (NextBits() >> 48));
        bytes[6] = (byte)(0x70 | (bytes[6] & 0x0F));
        bytes[8] = (byte)(0x80 | (bytes[8] & 0x3F));
        return new Guid(bytes, bigEndian: true);
    }

    protected override double Sample() => NextDouble();

    private UInt128 NextBits()
    {
        Span<byte> counter = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(counter, _draws++);
        return XxHash128.HashToUInt128(counter, unchecked((long)input.Seed));
    }
}
