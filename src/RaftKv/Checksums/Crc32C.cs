using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics.X86;

namespace RaftKv.Checksums;

/// <summary>CRC-32C (Castagnoli). It uses the processor's instruction if there is one.</summary>
/// <remarks>
/// On x86-64 the instruction takes three cycles, but one can begin in each cycle. So long input runs in three lanes at
/// once. Those name the instruction, because <see cref="BitOperations"/> in a native program asks for it at each call.
/// </remarks>
internal static class Crc32C
{
    private const int LaneWords = 128;

    /// <summary>For each value of each byte of a state, what a lane of zeros makes of it.</summary>
    private static readonly uint[] _afterLane = [.. Enumerable.Range(0, sizeof(uint) * 256).Select(AfterZeros)];

    /// <summary>Extends a checksum by more bytes. The checksum of nothing is 0.</summary>
    public static uint Append(uint checksum, ReadOnlySpan<byte> bytes)
    {
        var crc = ~checksum;
        var words = MemoryMarshal.Cast<byte, ulong>(bytes);
        for (; Sse42.X64.IsSupported && words.Length >= 3 * LaneWords; words = words[(3 * LaneWords)..])
            crc = AppendLanes(crc, words);
        foreach (var word in words)
            crc = Step(crc, word);
        foreach (var last in bytes[(bytes.Length & ~7)..])
            crc = BitOperations.Crc32C(crc, last);
        return ~crc;
    }

    private static uint AppendLanes(uint crc, ReadOnlySpan<ulong> words)
    {
        words = words[..(3 * LaneWords)];
        ulong first = crc;
        ulong second = 0;
        ulong third = 0;
        for (var i = 0; i < LaneWords; i++)
        {
            first = Sse42.X64.Crc32(first, words[i]);
            second = Sse42.X64.Crc32(second, words[LaneWords + i]);
            third = Sse42.X64.Crc32(third, words[(2 * LaneWords) + i]);
        }

        // A CRC is linear: the state after a lane is that after as many zeros, plus the lane's own.
        return SkipLane(SkipLane((uint)first) ^ (uint)second) ^ (uint)third;
    }

    private static uint Step(uint crc, ulong word) =>
        BitOperations.Crc32C(crc, BitConverter.IsLittleEndian ? word : BinaryPrimitives.ReverseEndianness(word));

    private static uint SkipLane(uint crc) => _afterLane[(byte)crc] ^ _afterLane[256 + (byte)(crc >> 8)]
        ^ _afterLane[512 + (byte)(crc >> 16)] ^ _afterLane[768 + (crc >> 24)];

    private static uint AfterZeros(int index)
    {
        var crc = (uint)(index % 256) << (8 * (index / 256));
        for (var i = 0; i < LaneWords; i++)
            crc = Step(crc, 0);
        return crc;
    }
}
