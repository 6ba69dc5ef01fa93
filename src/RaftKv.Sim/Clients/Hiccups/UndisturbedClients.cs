using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Sim.Checks.Etcd;
using RaftKv.Sim.Clients.Etcd;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>
/// Clients that a short fault must cost nothing. Some know only one member, and some never retry. Only a fault that the
/// seed itself has caused excuses an error. Each method runs until the <see cref="Holder"/> is deleted.
/// </summary>
internal sealed class UndisturbedClients(SimWorld world, PlainCluster cluster)
{
    public const string Property = "a short fault is invisible";

    /// <summary>The first key in the queue of the lock. Watches wait for its deletion, as Go's mutex does.</summary>
    public const string Holder = Lock + "/holder";

    public const string Lock = "job";

    /// <summary>A member gives a request up after this time, and so do the clients.</summary>
    private static readonly TimeSpan _deadline = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan _second = TimeSpan.FromSeconds(1);

    /// <summary>The time for the end of a stream to follow its last response, or for a client to connect.</summary>
    private static readonly TimeSpan _moment = TimeSpan.FromMilliseconds(100);

    /// <summary>The member that lags, and so cannot answer reads in time; null: none.</summary>
    public int? Lagging { get; set; }

    /// <summary>The time in which no member reaches another one.</summary>
    public (TimeSpan From, TimeSpan Until) Outage { get; set; }

    public bool IsOver { get; set; }

    private TimeProvider Time => cluster.ClientHost.Platform!.Time;

    /// <summary>Puts and gets at one member, each with a single attempt.</summary>
    public async Task CallOnceAsync(int member)
    {
        var client = cluster.NewGoClientOf(member);
        IMessage[] requests = [KeyRequests.Put("other", "v"), new RangeRequest { Key = Bytes("other") }];
        for (var turn = member; !IsOver; turn++)
        {
            using var context = new CancellationTokenSource(_deadline, Time);
            var call = client.Open(requests[turn % requests.Length]);
            using var onDeadline = context.Token.Register(call.Cancel);
            var ended = await call.EndAsync();
            if (member != Lagging)
                RequireExcuse(ended);
            await Task.Delay(_second * 0.7, Time);
        }
    }

    /// <summary>Reads with all endpoints and a long deadline, in the middle of an outage.</summary>
    public async Task ReadPatientlyAsync()
    {
        var client = cluster.NewGoClient(first: 0);
        client.Opened += new Pace(world, this).Note;
        var ended = await client.CallAsync(new RangeRequest { Key = Bytes("other") }, TimeSpan.FromMinutes(1));
        if (ended.Error is { } error)
            world.Fail(Property, $"{ended} does not outlast the outage: {error.Text}");
    }

    /// <summary>Watches the holder, and resumes as Go does. A stream may end only with an excuse.</summary>
    /// <param name="client">The client.</param>
    /// <param name="from">The revision after the holder's creation.</param>
    /// <param name="requiresLeader">Whether "no leader" ends the watch for good, as with etcdctl.</param>
    public async Task WatchAsync(GoClient client, long from, bool requiresLeader)
    {
        client.Opened += new Pace(world, this).Note;
        while (true)
        {
            var create = new WatchCreateRequest { Key = Bytes(Holder), StartRevision = from };
            var stream = client.Open(new WatchRequest { CreateRequest = create });
            TimeSpan? reportedAt = null;
            while (await stream.ReadAsync() is WatchResponse response)
            {
                if (response.Canceled)
                    world.Fail(Property, $"{stream.Exchange} is cancelled: {response.CompactRevision} is compacted");
                if (response.Events.Count > 0 && reportedAt is null)
                    return;
                if (response.Created)
                    continue;
                reportedAt ??= world.Now;
                from = response.Header.Revision + 1;
            }

            if (world.Now - reportedAt > _moment)
                world.Fail(EtcdProperties.Progress, $"{stream.Exchange} goes on after unasked progress");
            RequireExcuse(stream.Exchange);
            if (requiresLeader && stream.Exchange.Error?.Text == "etcdserver: no leader")
                return;
            await Task.Delay(_moment, Time);
        }
    }

    /// <summary>Watches the holder with a Clerk. A compaction that ends the watch fails the seed.</summary>
    public async Task WatchWithClerkAsync(int first, long from)
    {
        try
        {
            await foreach (var _ in cluster.NewClerk(first).WatchAsync(KvScan.Of(Holder), from))
                return;
        }
        catch (Client.ClerkException failure)
        {
            world.Fail(Property, $"the Clerk's watch that began at {cluster.Hosts[first]} ends: {failure.Message}");
        }
    }

    /// <summary>Waits in a member's service <c>Lock</c>, and repeats that call after a stop.</summary>
    public async Task LockAsync(int member, long lease)
    {
        var client = cluster.NewGoClientOf(member);
        var request = new LockRequest { Name = Bytes(Lock), Lease = lease };
        while (await client.Open(request).EndAsync() is { Error: not null } failed)
        {
            RequireExcuse(failed);
            await Task.Delay(_moment, Time);
        }
    }

    private static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);

    private void RequireExcuse(Exchange call)
    {
        var metOutage = call.EndedTicks > Outage.From.Ticks && call.CalledTicks < Outage.Until.Ticks;
        if (call.Error is { } error && !call.FoundNoServer && !call.WasMemberLeaving && !metOutage)
            world.Fail(Property, $"{call} fails, although its member runs and is not stuck: {error.Text}");
    }

    /// <summary>Checks that one client makes at most one attempt for each second of the outage.</summary>
    private sealed class Pace(SimWorld world, UndisturbedClients clients)
    {
        private int _attempts;

        public void Note(Exchange call)
        {
            var (from, until) = clients.Outage;
            if (world.Now < until && ++_attempts > Math.Ceiling((world.Now - from) / _second))
                world.Fail(Property, $"{call} is attempt {_attempts} after {Seconds.Duration(world.Now - from)}");
        }
    }
}
