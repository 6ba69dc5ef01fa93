namespace RaftKv.Torture.Drills;

/// <summary>The observations of the clients in one run.</summary>
/// <param name="Clients">The kinds of clients that took part; <see langword="null"/>: all.</param>
/// <param name="Counts">The counts that are not zero.</param>
/// <param name="Waits">The longest wait of each kind of client that measures it.</param>
internal sealed record Outcome(
    IReadOnlySet<string>? Clients, IReadOnlyDictionary<Count, int> Counts, IReadOnlyDictionary<string, TimeSpan> Waits)
{
    /// <summary>Why the run has no verdict; <see langword="null"/> if it has one.</summary>
    public string? Problem { get; private init; }

    /// <summary>How the machine has disturbed the run, so that it may have more harm than the fault causes.</summary>
    public string? Stall { get; init; }

    /// <summary>A count; <see langword="null"/> if its client took no part, as a Clerk beside etcd.</summary>
    public int? this[Count count] => Clients?.Contains(count.Client) == false ? null : Counts.GetValueOrDefault(count);

    public static Outcome Without(string problem) =>
        new(new HashSet<string>(), new Dictionary<Count, int>(), new Dictionary<string, TimeSpan>())
        {
            Problem = problem,
        };
}

/// <summary>One kind of harm to one kind of client.</summary>
internal sealed record Count(string Client, Harm Harm)
{
    /// <summary>
    /// By how much it may exceed a control's. Whether a call meets the moment of a fault is chance. Nothing else is.
    /// </summary>
    public int Margin => Harm == Harm.Failed ? 1 : 0;

    public override string ToString() => $"{Client}: {Harm.ToString().ToLowerInvariant()}";
}

internal enum Harm
{
    /// <summary>A stream has ended, or a waiter has given up its place.</summary>
    Ended,

    /// <summary>A watch has got a message without events.</summary>
    Unasked,

    /// <summary>A lock or a lease has ended, or a watch could not resume.</summary>
    Lost,

    /// <summary>A call has failed.</summary>
    Failed,

    /// <summary>A watch lacks its event, or a waiter its free lock, at the end of the bound.</summary>
    Unserved,
}
