using System.Numerics;

namespace RaftKv.Sim.World;

/// <summary>
/// The random generator xoshiro256** 1.0 (Blackman and Vigna, 2018). A seed must always give the same schedule, but the
/// algorithm of a seeded <c>System.Random</c> may change with the runtime.
/// </summary>
internal struct Xoshiro256(ulong s0, ulong s1, ulong s2, ulong s3)
{
    private ulong _s0 = s0;
    private ulong _s1 = s1;
    private ulong _s2 = s2;
    private ulong _s3 = s3;

    /// <summary>Creates a generator. SplitMix64 fills its state, as the authors recommend.</summary>
    public static Xoshiro256 FromSeed(ulong seed)
    {
        var filler = new SplitMix64(seed);
        return new Xoshiro256(filler.Next(), filler.Next(), filler.Next(), filler.Next());
    }

    public ulong Next()
    {
        var result = BitOperations.RotateLeft(_s1 * 5, 7) * 9;
        var shifted = _s1 << 17;
        _s2 ^= _s0;
        _s3 ^= _s1;
        _s1 ^= _s2;
        _s0 ^= _s3;
        _s2 ^= shifted;
        _s3 = BitOperations.RotateLeft(_s3, 45);
        return result;
    }
}
