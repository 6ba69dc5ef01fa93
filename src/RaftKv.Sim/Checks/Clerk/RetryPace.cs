using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Checks;

/// <summary>Holds the retries of each call of a Clerk to the pauses in its options.</summary>
/// <param name="world">The world.</param>
/// <param name="options">The Clerk's options. Their observer gets every event, too.</param>
/// <param name="time">The Clerk's clock.</param>
/// <param name="groups">The groups that one call may ask. It pauses for each of them separately.</param>
internal sealed class RetryPace(SimWorld world, ClerkOptions options, TimeProvider time, int groups) : IClerkObserver
{
    public const string Property = "a Clerk pauses between its retries";

    /// <summary>A pause is random, so it may be only this share of its option.</summary>
    private const double ShortestShare = 0.5;

    private readonly Dictionary<long, (long CalledAt, int Rounds)> _open = [];

    public void Invoked(ClerkOperation operation)
    {
        _open[operation.Number] = (time.GetTimestamp(), 0);
        options.Observer?.Invoked(operation);
    }

    public void Retrying(ClerkOperation operation, string problems)
    {
        options.Observer?.Retrying(operation, problems);
        if (!_open.TryGetValue(operation.Number, out var call))
            return;
        call.Rounds++;
        _open[operation.Number] = call;
        var elapsed = time.GetElapsedTime(call.CalledAt);
        if (call.Rounds > groups * MostRoundsIn(elapsed))
        {
            world.Fail(
                Property,
                $"{operation.Kind} has failed {call.Rounds} rounds in {Seconds.Duration(elapsed)}, but its pauses must "
                + $"grow from {Seconds.Duration(options.MinBackoff)} to {Seconds.Duration(options.MaxBackoff)}");
        }
    }

    public void Completed(ClerkOperation operation, in KvResult result)
    {
        _open.Remove(operation.Number);
        options.Observer?.Completed(operation, result);
    }

    public void Failed(ClerkOperation operation, string reason)
    {
        _open.Remove(operation.Number);
        options.Observer?.Failed(operation, reason);
    }

    public void Unknown(ClerkOperation operation, string reason)
    {
        _open.Remove(operation.Number);
        options.Observer?.Unknown(operation, reason);
    }

    /// <summary>A pause lies between any two rounds. Only a few of them may be shorter than the longest.</summary>
    private double MostRoundsIn(TimeSpan elapsed)
    {
        var shortPauses = elapsed / (options.MinBackoff * ShortestShare);
        var longPauses = elapsed / (options.MaxBackoff * ShortestShare);
        var doublings = Math.Ceiling(Math.Log2(options.MaxBackoff / options.MinBackoff));
        return 1 + Math.Ceiling(Math.Min(shortPauses, doublings + longPauses));
    }
}
