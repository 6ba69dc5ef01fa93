using Google.Protobuf;
using RaftKv.Etcd;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Exit;
using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Checks.Etcd;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>etcd's clients, next to a member. Each call has a connection of its own.</summary>
/// <param name="world">The world.</param>
/// <param name="host">The clients' host.</param>
/// <param name="member">Chooses the member for a call.</param>
/// <param name="deadline">How long a client waits.</param>
/// <param name="history">Judges the answers. A put that fails may still be applied.</param>
internal sealed class EtcdLoadClient(
    SimWorld world, SimNode host, Func<Machine> member, TimeSpan deadline, LoadHistory history) : ILoadClient
{
    /// <summary>The longest way to the member. Calls that begin together seldom arrive in one turn.</summary>
    private static readonly TimeSpan _mostLatency = TimeSpan.FromMilliseconds(1);

    public async Task<bool> PutAsync(int writer, int bytes, long lease = 0)
    {
        var key = ByteString.CopyFromUtf8($"k{writer}");
        var value = history.BeginPut(bytes);
        var put = new PutRequest { Key = key, Value = UnsafeByteOperations.UnsafeWrap(value), Lease = lease };
        if (await CallAsync(put) is not PutResponse response)
            return false;
        history.Acknowledged(value, response.Header.Revision);
        return true;
    }

    public async Task<bool> ReadAsync()
    {
        var seenBefore = history.SeenRevision;
        if (await CallAsync(new RangeRequest { Key = ByteString.CopyFromUtf8("absent") }) is not RangeResponse response)
            return false;
        history.Read(seenBefore, response.Header.Revision);
        return true;
    }

    public async Task<bool> RenewAsync(long lease) => await KeepAliveAsync(lease) > TimeSpan.Zero;

    /// <returns>The id of the lease; 0 if the call fails.</returns>
    public async Task<long> GrantAsync(TimeSpan ttl) =>
        await CallAsync(new LeaseGrantRequest { TTL = (long)ttl.TotalSeconds }) is LeaseGrantResponse granted
            ? granted.ID
            : 0;

    /// <returns>The time that the answer promises; zero if the lease has ended, and null if the call fails.</returns>
    public async Task<TimeSpan?> KeepAliveAsync(long lease) =>
        await CallAsync(new LeaseKeepAliveRequest { ID = lease }) is LeaseKeepAliveResponse renewed
            ? TimeSpan.FromSeconds(renewed.TTL)
            : null;

    /// <returns>The response; null if the call fails.</returns>
    private Task<IMessage?> CallAsync(IMessage request)
    {
        var machine = member();
        var loop = machine.Host.Loop!;
        var call = new SingleCall(request);
        var result = new TaskCompletionSource<IMessage?>();
        world.After(world.Choose.Between("way", TimeSpan.Zero, _mostLatency), () => loop.Post(Serve, null));
        world.After(deadline, GiveUp);
        return result.Task;

        // async void, so that an exception fails the run.
        async void Serve(object? state)
        {
            var failure = await ((EtcdServices)machine.Services!).RunAsync(MethodPaths.Of(request), call);
            host.Post(() => result.TrySetResult(failure is null ? call.Response : null));
        }

        void GiveUp()
        {
            if (result.Task.IsCompleted)
                return;
            loop.Post(_ => call.Cancel(), null);
            host.Post(() => result.TrySetResult(null));
        }
    }

    /// <summary>The member's end of a call with one request and one response.</summary>
    private sealed class SingleCall(IMessage request) : Call
    {
        private bool _isReceived;

        public IMessage? Response { get; private set; }

        public override ClientConnection Connection { get; } = new();

        public override string? Token => null;

        public override bool RequiresLeader => false;

        protected override void Add(IMessage response) => Response = response;

        protected override ValueTask<bool> SendAsync() => ValueTask.FromResult(true);

        protected override ValueTask<IMessage?> ReceiveAsync(MessageParser parser)
        {
            var next = _isReceived ? null : request;
            _isReceived = true;
            return ValueTask.FromResult(next);
        }
    }
}
