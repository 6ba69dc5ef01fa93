using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>The random bytes of the native libraries in one process.</summary>
/// <remarks>
/// Each length of a request has a stream of its own. OpenSSL draws a blinding factor whenever another real thread uses
/// an RSA key. That factor never shows, but it must not shift the nonces and keys that do.
/// </remarks>
internal sealed class NativeRandom(ulong seed)
{
    private readonly Dictionary<int, SplitMix64> _streams = [];

    /// <summary>Creates the generator of a new process. It takes nothing from the program's random numbers.</summary>
    public static NativeRandom Of(ProgramHost host) =>
        new(host.World.Decisions.Stream(Lanes.Services.NativeEntropy[host.Node.Index]).Bits("native libraries"));

    public void Fill(Span<byte> bytes)
    {
        if (!_streams.TryGetValue(bytes.Length, out var stream))
            stream = new SplitMix64(SplitMix64.Mix(seed + (ulong)bytes.Length));
        for (var i = 0; i < bytes.Length; i++)
            bytes[i] = (byte)stream.Next();
        _streams[bytes.Length] = stream;
    }
}
