using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Oracle;

namespace RaftKv.Sim.Checks.Etcd;

/// <summary>What many requests or responses have in common.</summary>
internal static class Messages
{
    private static readonly ResponseHeader _none = new();

    extension(IMessage message)
    {
        /// <summary>The header of a response; an empty one if it has none.</summary>
        public ResponseHeader Header =>
            message.Descriptor.FindFieldByNumber(1)?.Accessor.GetValue(message) as ResponseHeader ?? _none;

        /// <summary>The leases that a request names.</summary>
        public IEnumerable<long> Leases => KeyCalls.PartsOf(message).Select(part => part switch
        {
            PutRequest put => put.Lease,
            LeaseGrantRequest grant => grant.ID,
            LeaseRevokeRequest revoke => revoke.ID,
            LeaseKeepAliveRequest renew => renew.ID,
            LeaseTimeToLiveRequest ask => ask.ID,
            ProclaimRequest { Leader: { } leader } => leader.Lease,
            _ => 0,
        }).Where(id => id != 0);
    }
}
