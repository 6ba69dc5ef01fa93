using Google.Protobuf;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.Etcd.Users;
using RaftKv.KeyValue;

namespace RaftKv.Etcd.Services;

/// <summary>The service <c>v3lockpb.Lock</c>.</summary>
internal sealed class LockService(Store store, WaitingQueue queue)
{
    public IEnumerable<Method> Methods => Method.AtLeader(
        Method.Unary("/v3lockpb.Lock/Lock", "lock/lock", LockRequest.Parser,
            (access, request) => WaitingQueue.Permit(access, request.Name, request.Lease), LockAsync)
            with
        { Waits = true },
        Method.SelfChecking("/v3lockpb.Lock/Unlock", "lock/unlock", UnlockRequest.Parser, UnlockAsync));

    private async ValueTask<LockResponse> LockAsync(LockRequest request, Call call)
    {
        var (own, _) = await queue.JoinAsync(request.Name, request.Lease, ByteString.Empty, call);
        try
        {
            var revision = await queue.WaitAsync(request.Name, own, call);
            return new LockResponse { Header = store.Header(revision), Key = own.Key };
        }
        catch
        {
            // The next one must not wait for a client that has given up.
            await queue.LeaveAsync(Delete(own.Key), request.Lease, call);
            throw;
        }
    }

    private async ValueTask<UnlockResponse> UnlockAsync(UnlockRequest request, Call call)
    {
        if (request.Key.IsEmpty)
            throw Failures.EmptyKey();
        var delete = Delete(request.Key);
        call.Access?.Require(delete);
        var result = await store.ExecuteAsync(delete, call.Cancellation);
        return new UnlockResponse { Header = store.Header(result.Revision) };
    }

    private static KvRequest Delete(ByteString key) => KvRequest.Delete(RangeConversion.ToKey(key));
}
