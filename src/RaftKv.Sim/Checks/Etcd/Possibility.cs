using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Oracle;

namespace RaftKv.Sim.Checks.Etcd;

/// <summary>A write that happens once or never, at any time after its call began.</summary>
/// <param name="FromTicks">When the call began.</param>
/// <param name="Cause">The request of that call. Possibilities with equal causes can replace each other.</param>
/// <param name="Request">Makes the request. It gets the lease that the server chose, if it needs one.</param>
internal sealed record Possibility(long FromTicks, IMessage Cause, Func<long, IMessage> Request)
{
    /// <summary>Whether the server chooses a lease, and no answer has told which one.</summary>
    public bool ChoosesLease { get; init; }

    /// <summary>What must be true when the write happens; null: nothing.</summary>
    public Fact? Needs { get; init; }

    /// <summary>The writes that a call may have made without telling its client.</summary>
    public static IEnumerable<Possibility> Of(Exchange call)
    {
        var (from, request) = (call.CalledTicks, call.Request);
        if (Line.Of(request) is { } line)
            return OfLine(call, line);
        if (!call.IsUnknown || !StoreRules.Writes(request))
            return [];
        return request is LeaseGrantRequest { ID: 0 } grant
            ? [new(from, request, id => new LeaseGrantRequest { ID = id, TTL = grant.TTL }) { ChoosesLease = true }]
            : [new(from, request, _ => request)];
    }

    private static IEnumerable<Possibility> OfLine(Exchange call, Line line)
    {
        var known = line.LeaseOf(call);
        if (line.Lease == 0)
            yield return Write(lease => new LeaseGrantRequest { ID = lease, TTL = Line.OwnTtl });
        yield return Write(lease => Put(lease, Compare.Types.CompareResult.Equal));
        // A campaign with the lease of an earlier one changes the value of the key that is in line already.
        if (call.Request is CampaignRequest && line.Lease != 0)
            yield return Write(lease => Put(lease, Compare.Types.CompareResult.Greater));
        if (call.Response is not null)
            yield break;
        // The server takes a caller that has given up out of the line, and may end the lease that it granted.
        yield return Write(lease => new DeleteRangeRequest { Key = line.KeyOf(lease) });
        if (line.Lease == 0)
            yield return Write(lease => new LeaseRevokeRequest { ID = lease });

        Possibility Write(Func<long, IMessage> request) =>
            new(call.CalledTicks, request(known), chosen => request(known == 0 ? chosen : known))
            {
                ChoosesLease = known == 0,
            };

        TxnRequest Put(long lease, Compare.Types.CompareResult created)
        {
            var put = Elections.IfCreatedAt(line.KeyOf(lease), 0, Elections.Put(line.KeyOf(lease), line.Value, lease));
            put.Compare[0].Result = created;
            return put;
        }
    }
}
