using RaftKv.Client;
using RaftKv.KeyValue;

namespace RaftKv.Sim.Checks;

/// <summary>One request of a Clerk, from its call to its end.</summary>
/// <param name="Name">The client and its number of the call, such as "c1.7".</param>
/// <param name="Operation">The request and its consistency.</param>
/// <param name="At">The time of the call.</param>
/// <param name="Store">The store at that time. A restore or a recovery may replace it before the answer.</param>
internal sealed record Call(string Name, ClerkOperation Operation, TimeSpan At, CheckedStore Store)
{
    private readonly int[] _positions = [.. Store.Oracles.Select(oracle => oracle.Position)];

    public KvRequest Request => Operation.Request;

    /// <summary>The host of the client.</summary>
    public string Host => Name[..Name.IndexOf('.', StringComparison.Ordinal)];

    /// <summary>The request as text.</summary>
    public string Text => field ??= CallText.Of(Request);

    /// <summary>The last command that the Clerk has made of a write; null until it has a session.</summary>
    public KvCommand? Command { get; set; }

    /// <summary>The answer, when there is one.</summary>
    public KvResult Result { get; set; }

    public string Problem { get; set; } = "none, the first attempt is under way";

    public bool IsStale => Operation.Consistency == ReadConsistency.Stale && Request.Operation != KvOperation.Watch;

    /// <summary>The position of a shard's model at the time of the call; -1 if the store is a later one.</summary>
    public int PositionIn(CheckedStore store, int shard) => store == Store ? _positions[shard] : -1;

    public override string ToString() => $"{Name} {CallText.Short(Text)}";
}
