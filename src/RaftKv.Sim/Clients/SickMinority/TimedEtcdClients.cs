using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Clients.Etcd;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>What applications do with etcd's Go client. Each method runs until the check is over.</summary>
internal sealed class TimedEtcdClients(SimWorld world, PlainCluster cluster, AvailabilityCheck check)
{
    /// <summary>The key that watches follow.</summary>
    public const string Flag = "flag";

    /// <summary>The first key in the queue of each lock, below its name.</summary>
    public const string Holder = "/holder";

    /// <summary>The values fill a narrow link, and the last file of a full disk.</summary>
    private const int ValueBytes = 1500;

    private const int LeaseSeconds = 12;

    /// <summary>etcdctl gives a command that long.</summary>
    private static readonly TimeSpan _deadline = TimeSpan.FromSeconds(5);

    /// <summary>Raised with the revision of each acknowledged put of the <see cref="Flag"/>.</summary>
    public event Action<long>? FlagChanged;

    /// <summary>From when on no call may fail or stall, because the sick members know of their faults.</summary>
    public TimeSpan FlawlessFrom { get; set; } = TimeSpan.MaxValue;

    private TimeProvider Time => cluster.ClientHost.Platform!.Time;

    /// <summary>Makes four kinds of calls, so that each comes to every member of three or five.</summary>
    public async Task CallSteadilyAsync()
    {
        var client = cluster.NewGoClient(first: 0);
        var put = KeyRequests.Put(Flag, new string('v', ValueBytes));
        while (!check.IsOver)
        {
            if (await InsistAsync(client, "a put", put) is PutResponse written)
                FlagChanged?.Invoke(written.Header.Revision);
            await InsistAsync(client, "a get", Count(Flag));
            await InsistAsync(client, "a transaction", new TxnRequest
            {
                Success = { new RequestOp { RequestPut = KeyRequests.Put("other", "v") } },
            });
            await InsistAsync(client, "a grant", new LeaseGrantRequest { TTL = 3600 });
            await Task.Delay(cluster.Timeout, Time);
        }
    }

    /// <summary>Follows the <see cref="Flag"/> from its first change on.</summary>
    public Task WatchAsync(int first)
    {
        var changes = new AwaitedChanges(world, check, $"the watch that began at {cluster.Hosts[first]}");
        FlagChanged += changes.Committed;
        return FollowAsync(cluster.NewGoClient(first), Flag, change =>
        {
            changes.Received(change.Kv.ModRevision, change.Kv.Version);
            return false;
        });
    }

    /// <summary>Keeps a lease alive on one stream, and opens another one when that ends.</summary>
    public async Task KeepAliveAsync(int first)
    {
        var client = cluster.NewGoClient(first);
        if (await InsistAsync(client, "a grant", new LeaseGrantRequest { TTL = LeaseSeconds })
            is not LeaseGrantResponse lease)
            return;
        client.Turn = first;
        var renewal = new LeaseKeepAliveRequest { ID = lease.ID };
        ClientCall? stream = null;
        while (!check.IsOver)
        {
            await check.InsistAsync($"a renewal of the lease from {cluster.Hosts[first]}", RenewAsync, Time);
            await Task.Delay(cluster.Timeout * 2, Time);
        }

        async Task<bool> RenewAsync()
        {
            if (stream is { Exchange.HasEnded: false })
                stream.Send(renewal);
            else
                stream = client.Open(renewal);
            var response = await stream.ReadAsync();
            if (response is LeaseKeepAliveResponse { TTL: <= 0 })
                world.Fail(AvailabilityCheck.Property, $"the lease from {cluster.Hosts[first]} ends although renewed");
            return response is not null;
        }
    }

    /// <summary>Waits as the client's mutex does: it watches the key before its own, then reads the queue.</summary>
    /// <returns>Whether it has the lock.</returns>
    public async Task<bool> WaitWithWatchAsync(int first, string name)
    {
        var client = cluster.NewGoClient(first);
        await FollowAsync(client, name + Holder, change => change.Type == Event.Types.EventType.Delete);
        return await InsistAsync(client, "the read of a lock's queue", Count(name + Holder)) is RangeResponse;
    }

    /// <summary>Waits in the member's service <c>Lock</c>. Any failure would cost the waiter its place.</summary>
    /// <returns>Whether it has the lock.</returns>
    public async Task<bool> WaitInMemberAsync(int member, string name)
    {
        var request = new LockRequest { Name = ByteString.CopyFromUtf8(name) };
        var ended = await cluster.NewGoClient(member).Open(request).EndAsync();
        if (ended.Error is { } error)
            world.Fail(AvailabilityCheck.Property, $"{ended} loses its place: {error.Text}");
        return ended.Error is null;
    }

    /// <summary>Repeats a call as an application does.</summary>
    /// <returns>The response; null if the check is over.</returns>
    public async Task<IMessage?> InsistAsync(GoClient client, string what, IMessage request)
    {
        IMessage? response = null;
        await check.InsistAsync($"{what} of the etcd API", async () =>
        {
            var began = world.Now;
            var ended = await client.CallAsync(request, began < FlawlessFrom ? _deadline : _deadline / 2);
            if (ended.Error is { } error && began >= FlawlessFrom && !check.IsOver)
                world.Fail(AvailabilityCheck.Property, $"{ended} fails long after the fault began: {error.Text}");
            response = ended.Response;
            return response is not null;
        }, Time);
        return response;
    }

    private static RangeRequest Count(string key) => new() { Key = ByteString.CopyFromUtf8(key), CountOnly = true };

    /// <summary>Watches a key from the first revision on, and resumes at the next member when a stream ends.</summary>
    private async Task FollowAsync(GoClient client, string key, Func<Event, bool> isLast)
    {
        var next = 1L;
        while (!check.IsOver)
        {
            var create = new WatchCreateRequest { Key = ByteString.CopyFromUtf8(key), StartRevision = next };
            var stream = client.Open(new WatchRequest { CreateRequest = create });
            while (await stream.ReadAsync() is WatchResponse response)
            {
                if (response.Canceled)
                    world.Fail(AvailabilityCheck.Property, $"{stream.Exchange} has moved, and cannot resume");
                if (response.Events.Any(isLast))
                {
                    stream.Cancel();
                    return;
                }

                if (!response.Created)
                    next = 1 + (response.Events is [.., var last] ? last.Kv.ModRevision : response.Header.Revision);
            }

            await client.BackOffAsync();
        }
    }
}
