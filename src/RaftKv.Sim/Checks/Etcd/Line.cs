using System.Globalization;
using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Oracle;
using Pair = RaftKv.Etcd.Protocol.KeyValue;

namespace RaftKv.Sim.Checks.Etcd;

/// <summary>A request for a lock or an election. Each caller has the key <c>NAME/LEASE</c>.</summary>
/// <param name="Name">The name of the lock or the election.</param>
/// <param name="Lease">The caller's lease; 0: the server grants one.</param>
/// <param name="Value">The value of the caller's key.</param>
internal sealed record Line(ByteString Name, long Lease, ByteString Value)
{
    /// <summary>The time to live of a lease that the server grants, in seconds.</summary>
    public const long OwnTtl = 60;

    /// <summary>Reads all keys of the line.</summary>
    public RangeRequest Range => new() { Key = Below("/"), RangeEnd = Below("0") };

    /// <returns>Null if the request joins no line.</returns>
    public static Line? Of(IMessage request) => request switch
    {
        LockRequest take => new Line(take.Name, take.Lease, ByteString.Empty),
        CampaignRequest campaign => new Line(campaign.Name, campaign.Lease, campaign.Value),
        _ => null,
    };

    public static Line Named(ByteString name) => new(name, 0, ByteString.Empty);

    public ByteString KeyOf(long lease) => Below(lease < 0 ? $"/-{-lease:x}" : $"/{lease:x}");

    public Pair? First(KeySpace keys, long revision = 0) =>
        keys.Range(Below("/"), Below("0"), revision).MinBy(pair => pair.CreateRevision);

    /// <summary>The lease of a call; 0 if the server has chosen it and has not told.</summary>
    public long LeaseOf(Exchange call) => Lease != 0 ? Lease : call.Response switch
    {
        CampaignResponse { Leader: { } leader } => leader.Lease,
        LockResponse taken when long.TryParse(
            taken.Key.ToStringUtf8().Split('/')[^1], NumberStyles.HexNumber, CultureInfo.InvariantCulture, out var id)
            => id,
        _ => 0,
    };

    private ByteString Below(string rest) => ByteString.CopyFromUtf8(Name.ToStringUtf8() + rest);
}
