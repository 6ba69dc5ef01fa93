namespace RaftKv.Torture.Drills;

/// <summary>A client that works beside the fault, and counts what harms it.</summary>
/// <param name="name">Its kind in the table. The counts of a kind are added.</param>
internal abstract class DrillClient(string name) : IAsyncDisposable
{
    public string Name => name;

    /// <summary>Whether it still waits for the last event, or for a lock that has become free.</summary>
    public virtual bool IsWaiting => false;

    /// <summary>Its longest wait for an event or an answer, if it measures that.</summary>
    public virtual TimeSpan? LongestWait => null;

    /// <summary>Whether it has got as far as the fault needs, or has given up.</summary>
    public abstract Task<bool> HasBegunAsync();

    /// <summary>Lists each harm so far, as often as it has happened.</summary>
    public abstract Task<IEnumerable<Harm>> ListHarmAsync();

    public abstract ValueTask DisposeAsync();
}
