using System.Runtime.CompilerServices;

namespace RaftKv.KeyValue;

/// <summary>
/// Computes <see cref="KvStateMachine.StateHash"/>, which is the sum of a hash for each part of the state. A sum does
/// not depend on the order of the parts, and updating one part costs O(1). It detects replicas that differ by accident,
/// but does not resist attackers.
/// </summary>
internal static class HashMixer
{
    /// <summary>Combines two numbers in order; the finalizer of SplitMix64 (Steele et al. 2014).</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static ulong Mix(ulong left, ulong right)
    {
        var z = (left * 0x9E3779B97F4A7C15) + right + 0x9E3779B97F4A7C15;
        z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9;
        z = (z ^ (z >> 27)) * 0x94D049BB133111EB;
        return z ^ (z >> 31);
    }
}
