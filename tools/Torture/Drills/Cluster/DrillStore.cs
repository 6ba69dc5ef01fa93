using System.Diagnostics;
using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Fixtures.Processes;

namespace RaftKv.Torture.Drills;

/// <summary>The drill's own calls, which prepare and inspect the store. It repeats those that fail.</summary>
internal sealed class DrillStore(DrillCluster cluster, CancellationToken end) : IDisposable
{
    private static readonly TimeSpan _attemptTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(100);

    private readonly Dictionary<LoopbackMember, GrpcClient> _clients =
        cluster.Members.ToDictionary(member => member, member => new GrpcClient(member.ClientAddress, cluster.Tls));

    /// <returns>The revision of the put.</returns>
    public async Task<long> PutAsync(string key, string value, long lease = 0, LoopbackMember? at = null)
    {
        var put = new PutRequest { Key = Bytes(key), Value = Bytes(value), Lease = lease };
        return (await CallAsync("KV/Put", put, PutResponse.Parser, at)).Header.Revision;
    }

    /// <summary>Counts the keys in the queue of a lock.</summary>
    public async Task<long> CountQueueAsync(string name)
    {
        var range = new RangeRequest { Key = Bytes($"{name}/"), RangeEnd = Bytes($"{name}0"), CountOnly = true };
        return (await CallAsync("KV/Range", range, RangeResponse.Parser)).Count;
    }

    public Task DeleteAsync(string key) =>
        CallAsync("KV/DeleteRange", new DeleteRangeRequest { Key = Bytes(key) }, DeleteRangeResponse.Parser);

    public async Task<long> GrantAsync(int seconds) =>
        (await CallAsync("Lease/LeaseGrant", new LeaseGrantRequest { TTL = seconds }, LeaseGrantResponse.Parser)).ID;

    public async Task<bool> HasLeaseAsync(long id)
    {
        var request = new LeaseTimeToLiveRequest { ID = id };
        return (await CallAsync("Lease/LeaseTimeToLive", request, LeaseTimeToLiveResponse.Parser)).TTL >= 0;
    }

    /// <summary>Drops the whole history, beyond the last event of every quiet watch.</summary>
    public async Task CompactAsync()
    {
        await PutAsync("other", "");
        var request = new CompactionRequest { Revision = await PutAsync("other", ""), Physical = true };
        await CallAsync("KV/Compact", request, CompactionResponse.Parser);
    }

    public async Task RemoveAsync(LoopbackMember member)
    {
        var request = new MemberRemoveRequest { ID = (await ReadStatusAsync(member)).Header.MemberId };
        await CallAsync("Cluster/MemberRemove", request, MemberRemoveResponse.Parser);
    }

    public async Task<bool> LeadsAsync(LoopbackMember member)
    {
        var status = await ReadStatusAsync(member);
        return status.Leader == status.Header.MemberId;
    }

    public async Task MoveLeadershipAsync(LoopbackMember to)
    {
        var request = new MoveLeaderRequest { TargetID = (await ReadStatusAsync(to)).Header.MemberId };
        await InsistAsync("the transfer of the leadership", async attempt =>
        {
            foreach (var member in cluster.Members.Where(member => member != to))
            {
                if (await LeadsAsync(member))
                    await SendAsync(member, "Maintenance/MoveLeader", request, MoveLeaderResponse.Parser, attempt);
            }

            return await LeadsAsync(to) ? to : throw new IOException($"{to.Name} does not lead");
        });
    }

    public void Dispose()
    {
        foreach (var client in _clients.Values)
            client.Dispose();
    }

    private static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);

    private Task<StatusResponse> ReadStatusAsync(LoopbackMember member) =>
        CallAsync("Maintenance/Status", new StatusRequest(), StatusResponse.Parser, member);

    private Task<T> CallAsync<T>(string method, IMessage request, MessageParser<T> parser, LoopbackMember? at = null)
        where T : class, IMessage<T> =>
        InsistAsync(method, attempt => SendAsync(at ?? cluster.Witness, method, request, parser, attempt));

    private Task<T> SendAsync<T>(
        LoopbackMember member, string method, IMessage request, MessageParser<T> parser, CancellationToken attempt)
        where T : class, IMessage<T> => _clients[member].CallAsync($"/etcdserverpb.{method}", request, parser, attempt);

    /// <exception cref="NoVerdictException">No attempt has succeeded in time.</exception>
    private async Task<T> InsistAsync<T>(string what, Func<CancellationToken, Task<T>> call)
    {
        var began = Stopwatch.GetTimestamp();
        while (true)
        {
            using var attempt = CancellationTokenSource.CreateLinkedTokenSource(end);
            attempt.CancelAfter(_attemptTimeout);
            try
            {
                return await call(attempt.Token);
            }
            catch (Exception failure) when (
                failure is IOException or HttpRequestException or OperationCanceledException)
            {
                if (Stopwatch.GetElapsedTime(began) > _timeout)
                    throw new NoVerdictException($"{what} fails: {failure.Message}");
            }

            await Task.Delay(_pause, end);
        }
    }
}
