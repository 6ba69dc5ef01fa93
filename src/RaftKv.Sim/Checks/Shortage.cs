namespace RaftKv.Sim.Checks;

/// <summary>A time in which a fault has filled the heap of a machine.</summary>
/// <param name="FromTicks">When the fault began.</param>
/// <param name="TakesAll">Whether it has also taken the memory that a node keeps for short calls.</param>
internal sealed record Shortage(long FromTicks, bool TakesAll)
{
    /// <summary>When the fault was over, and the node had had the time to notice that.</summary>
    public long UntilTicks { get; set; } = long.MaxValue;
}
