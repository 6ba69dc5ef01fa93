namespace RaftKv.Rpc;

/// <summary>A timeout that doubles whenever it was too short, up to two minutes.</summary>
internal sealed class GrowingTimeout(TimeSpan first)
{
    private static readonly TimeSpan _longest = TimeSpan.FromMinutes(2);

    private readonly TimeSpan _first = first;

    /// <summary>The timeout for the next attempt.</summary>
    public TimeSpan Current { get; private set; } = first;

    /// <summary>Records that an attempt has timed out.</summary>
    public void Grow()
    {
        if (Current < _longest)
            Current = Current < _longest / 2 ? Current * 2 : _longest;
    }

    /// <summary>Records that an attempt has succeeded.</summary>
    public void Reset() => Current = _first;
}
