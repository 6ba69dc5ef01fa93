namespace RaftKv.Platform;

/// <summary>
/// The only source of random numbers. The simulator seeds and records it; a real node uses a cryptographic one.
/// </summary>
public interface IEntropy
{
    /// <summary>
    /// A uniform integer from 0 to <paramref name="exclusiveMax"/> - 1. The argument must be at least 1.
    /// </summary>
    int Below(int exclusiveMax);

    /// <summary>64 uniform random bits.</summary>
    ulong NextUInt64();
}
