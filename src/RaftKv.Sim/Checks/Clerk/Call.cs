using RaftKv.Client;
using RaftKv.KeyValue;

namespace RaftKv.Sim.Workload;

/// <summary>One request of a Clerk, from its call to its end.</summary>
/// <param name="Name">The client and its number of the call, such as "c1.7".</param>
/// <param name="Operation">The request and its consistency.</param>
/// <param name="At">The time of the call.</param>
/// <param name="Positions">The <see cref="StoreOracle.Position"/> of each shard at that time.</param>
internal sealed record Call(string Name, ClerkOperation Operation, TimeSpan At, int[] Positions)
{
    public KvRequest Request => Operation.Request;

    /// <summary>The request as text.</summary>
    public string Text { get; } = CallText.Of(Operation.Request);

    /// <summary>The answer, when there is one.</summary>
    public KvResult Result { get; set; }

    public string Problem { get; set; } = "none, the first attempt is under way";

    public bool IsStale => Operation.Consistency == ReadConsistency.Stale && Request.Operation != KvOperation.Watch;

    public override string ToString() => $"{Name} {CallText.Short(Text)}";
}
