using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using Pair = RaftKv.Etcd.Protocol.KeyValue;

namespace RaftKv.Sim.Oracle;

/// <summary>
/// The services Lock and Election, as the calls of KV that etcd makes for them. A caller that is not first in line gets
/// <see cref="Answer.Waits"/>; the same request is answered once the keys before its own are gone.
/// </summary>
internal sealed class Elections(EtcdModel model, EtcdState state, Caller? caller)
{
    private EtcdState _state = state;
    private EtcdError? _error;

    /// <summary>The step for a request, or null if it belongs to another service.</summary>
    public Step? Apply(IMessage request)
    {
        var answer = request switch
        {
            LockRequest take => Lock(take),
            UnlockRequest unlock => Unlock(unlock),
            CampaignRequest campaign => Campaign(campaign),
            ProclaimRequest { Leader: null } or ResignRequest { Leader: null } => EtcdError.NoLeaderKey,
            ProclaimRequest proclaim => Proclaim(proclaim.Leader, proclaim.Value),
            ResignRequest resign => Resign(resign.Leader),
            LeaderRequest ask => Call<RangeResponse>(FirstInLine(ask.Name)).Kvs is [var leader]
                ? Now(new LeaderResponse { Kv = leader }) : EtcdError.NobodyElected,
            _ => null,
        };

        // These services are clients of KV, and pass its errors on without their codes.
        return answer is null ? null
            : new Step(_state, _error is null ? answer : _error with { Code = EtcdError.Unknown });
    }

    private static ByteString KeyOf(ByteString name, long lease) => lease == 0
        ? throw new ArgumentException("Grant the lease that the server chose, and name it.")
        : Join(name, lease < 0 ? $"/-{-(Int128)lease:x}" : $"/{lease:x}");

    private static ByteString Join(ByteString name, string rest) =>
        ByteString.CopyFrom([.. name.Span, .. ByteString.CopyFromUtf8(rest).Span]);

    private static RangeRequest FirstInLine(ByteString name) => new()
    {
        Key = Join(name, "/"),
        RangeEnd = Join(name, "0"),
        SortTarget = RangeRequest.Types.SortTarget.Create,
        SortOrder = RangeRequest.Types.SortOrder.Ascend,
        Limit = 1,
    };

    public static TxnRequest IfCreatedAt(ByteString key, long revision, params RequestOp[] success) => new()
    {
        Compare = { new Compare { Key = key, Target = Compare.Types.CompareTarget.Create, CreateRevision = revision } },
        Success = { success },
    };

    public static RequestOp Put(ByteString key, ByteString value, long lease) =>
        new() { RequestPut = new PutRequest { Key = key, Value = value, Lease = lease } };

    private Answer Lock(LockRequest take)
    {
        var key = KeyOf(take.Name, take.Lease);
        var read = new RequestOp { RequestRange = FirstInLine(take.Name) };
        Call<TxnResponse>(IfCreatedAt(key, 0, Put(key, ByteString.Empty, take.Lease), read));
        return IsFirst(take.Name, key) ? Now(new LockResponse { Key = key }) : Answer.Waits;
    }

    private Answer Unlock(UnlockRequest unlock)
    {
        Call<DeleteRangeResponse>(new DeleteRangeRequest { Key = unlock.Key });
        return Now(new UnlockResponse());
    }

    private Answer Campaign(CampaignRequest campaign)
    {
        var leader = new LeaderKey { Name = campaign.Name, Key = KeyOf(campaign.Name, campaign.Lease) };
        Call<TxnResponse>(IfCreatedAt(leader.Key, 0, Put(leader.Key, campaign.Value, campaign.Lease)));
        var (joined, held) = (_state.Keys.Revision, _state.Keys.Get(leader.Key) ?? new Pair());
        (leader.Rev, leader.Lease) = (held.CreateRevision, campaign.Lease);
        if (held.Value != campaign.Value)
        {
            Proclaim(leader, campaign.Value);
            if (_error is { } failure)
            {
                _error = null;
                Resign(leader);
                _error = failure;
            }
        }

        return IsFirst(campaign.Name, leader.Key)
            ? Answer.Of(new CampaignResponse { Leader = leader }, joined) : Answer.Waits;
    }

    private Answer Proclaim(LeaderKey leader, ByteString value) =>
        Call<TxnResponse>(IfCreatedAt(leader.Key, leader.Rev, Put(leader.Key, value, leader.Lease))).Succeeded
            ? Now(new ProclaimResponse()) : EtcdError.NotElected;

    private Answer Resign(LeaderKey leader)
    {
        var delete = new RequestOp { RequestDeleteRange = new DeleteRangeRequest { Key = leader.Key } };
        Call<TxnResponse>(IfCreatedAt(leader.Key, leader.Rev, delete));
        return Now(new ResignResponse());
    }

    private bool IsFirst(ByteString name, ByteString key) => Call<RangeResponse>(FirstInLine(name)).Kvs is [var first]
        && first.CreateRevision == _state.Keys.Get(key)?.CreateRevision;

    private Answer Now(IMessage response) => Answer.Of(response, _state.Keys.Revision);

    /// <summary>Makes a call of KV. From the first error on, calls do nothing and give an empty response.</summary>
    private T Call<T>(IMessage request)
        where T : class, new()
    {
        if (_error is not null)
            return new T();

        (_state, var answer) = model.Step(_state, caller, request);
        _error = answer.Error;
        return answer.Response as T ?? new T();
    }
}
