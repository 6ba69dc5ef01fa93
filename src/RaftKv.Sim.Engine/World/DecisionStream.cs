namespace RaftKv.Sim.World;

/// <summary>
/// One stream of random choices. It changes its generator when <see cref="Decisions.DrawAnew"/> is called.
/// </summary>
internal sealed class DecisionStream(Decisions decisions, ulong seed) : IDecisions
{
    private Xoshiro256 _generator = Xoshiro256.FromSeed(seed);
    private ulong _future;

    public int Choose(string site, int exclusiveMax)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(exclusiveMax);
        // Multiply and shift, so that every choice takes exactly one draw. The bias is below 2⁻³³.
        return (int)Math.BigMul(Bits(site), (ulong)exclusiveMax, out _);
    }

    public ulong Bits(string site)
    {
        if (_future != decisions.Future)
        {
            _future = decisions.Future;
            _generator = Xoshiro256.FromSeed(SplitMix64.Mix(seed ^ SplitMix64.Mix(_future)));
        }

        return _generator.Next();
    }
}
