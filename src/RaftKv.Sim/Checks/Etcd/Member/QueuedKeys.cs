using Google.Protobuf;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;

namespace RaftKv.Sim.Checks.Etcd;

/// <summary>
/// Checks that a member tries to delete the key of a Lock or a Campaign that fails while it waits. The oracle cannot
/// demand that, because the deletion may be lost. A key that stays blocks the next waiter until its lease ends.
/// </summary>
internal sealed class QueuedKeys(List<Exchange> calls, Action<string, string> fail)
{
    public const string Property = "a lock that fails leaves no key";

    /// <summary>The keys that the member has queued, and has neither given to a client nor tried to delete.</summary>
    private readonly HashSet<KvKey> _keys = [];

    /// <summary>Call this when the member's Clerk begins a write.</summary>
    public void Sent(KvRequest write)
    {
        if (_keys.Count > 0)
            _keys.ExceptWith(RequestRules.Parts(write).Where(IsDeletion).Select(part => part.Key));
    }

    /// <summary>Call this when the member's Clerk has got the result of a request.</summary>
    public void Answered(KvRequest request)
    {
        if (request.Transaction is { Then: [{ Operation: KvOperation.Put } put], Else: [_] }
            && calls.Exists(call => Line.Of(call.Request) is { } line && Has(line, put.Key)))
            _keys.Add(put.Key);
    }

    public void Responded(IMessage response)
    {
        if (((response as LockResponse)?.Key ?? (response as CampaignResponse)?.Leader.Key) is { } key)
            _keys.Remove(new KvKey(key.Span));
    }

    /// <summary>Call this when a call has failed, and is no longer open.</summary>
    public void Failed(Exchange call, EtcdException failure)
    {
        if (Line.Of(call.Request) is not { } line)
            return;
        var keys = _keys.Count(key => Has(line, key));
        var waiters = calls.Count(other => Line.Of(other.Request)?.Name == line.Name);
        if (keys <= waiters)
            return;

        // A member that stops can send nothing more.
        if (call.WasMemberLeaving)
            _keys.RemoveWhere(key => Has(line, key));
        else
            fail(Property, $"ends {call} with \"{failure.Message}\", and keeps {keys} keys for {waiters} waiters");
    }

    private static bool IsDeletion(KvRequest part) => part.Operation == KvOperation.Delete;

    private static bool Has(Line line, KvKey key) => key.Span.StartsWith(line.Range.Key.Span);
}
