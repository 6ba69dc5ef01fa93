using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Rpc;
using RaftKv.Scheduling;
using RaftKv.Server;
using RaftKv.Sim.World;
using RaftKv.Storage;
using RaftKv.Wire;
using Xunit;

namespace RaftKv.Scenarios.Server;

/// <summary>Clients that request many large answers at once, from a loop that must also send heartbeats.</summary>
public sealed class LargeReadTests
{
    private const int Requests = 100;

    private readonly SimWorld _world = new(1, new WorldOptions());
    private readonly Member _self = new(new NodeId(1), "n1", MemberRole.Voter);
    private KvServer? _server;

    [Theory]
    [InlineData(ReadConsistency.Stale)]
    [InlineData(ReadConsistency.ReadIndex)]
    public void A_server_answers_large_reads_in_several_short_turns(ReadConsistency consistency)
    {
        Start();
        var greedy = new[] { Client("c1"), Client("c2") };
        var modest = Client("c3");
        foreach (var client in greedy)
            client.Send(KvRequest.Scan(new KvScan()), consistency, Requests);
        modest.Send(KvRequest.Get("small"), consistency, 1);

        var (before, most, othersBeforeModest) = (Answered(), 0L, 0L);
        Assert.True(_world.RunUntil(
            () =>
            {
                var now = Answered();
                (before, most) = (now, Math.Max(most, now - before));
                if (modest.Replies == 0)
                    othersBeforeModest = greedy.Sum(client => client.Replies);
                return modest.Replies == 1 && greedy.All(client => client.Replies == Requests);
            },
            TimeSpan.FromSeconds(10)));
        Assert.Null(_world.Failure);
        // Each answer has 300 kB, more than a turn may send. The small one can share a turn with a large one.
        Assert.InRange(most, 1, 2);
        Assert.InRange(othersBeforeModest, 0, 20);
    }

    /// <summary>The replies exceed the send buffer, and take several times as long as an attempt may.</summary>
    [Theory]
    [InlineData(KvOperation.Watch, 3000, 200)]
    [InlineData(KvOperation.Watch, 1, 600_000)]
    [InlineData(KvOperation.Scan, 1000, 600)]
    [InlineData(KvOperation.Scan, 1, 600_000)]
    public void Large_replies_to_one_Clerk_arrive_in_turn_without_a_retry(KvOperation operation, int keys, int bytes)
    {
        const int calls = 30;
        var range = new KvScan { Prefix = "k" };
        RunClerk(new ClerkOptions { Endpoints = ["n1"], ClusterId = "c" }, async clerk =>
        {
            var revision = 0L;
            for (var key = 0; key < keys; key++)
                revision = await clerk.PutAsync($"k{key}", new byte[bytes]);
            if (operation == KvOperation.Watch)
                await clerk.ExecuteAsync(KvRequest.DeleteRange(range));
            LimitReplies(bytesPerSecond: 4_000_000);
            var before = Answered();

            var counts = await Task.WhenAll(Enumerable.Range(0, calls).Select(async _ => operation == KvOperation.Watch
                ? (await clerk.ReadEventsAsync(range, revision + 1, TimeSpan.Zero)).Changes.Count
                : (await clerk.ScanAsync(range)).Items.Count));

            Assert.All(counts, count => Assert.Equal(keys, count));
            Assert.Equal(calls, Answered() - before);
        });
    }

    [Fact]
    public void A_read_behind_large_replies_ends_at_the_time_out_of_its_operation()
    {
        var timeout = TimeSpan.FromSeconds(3);
        RunClerk(new ClerkOptions { Endpoints = ["n1"], ClusterId = "c", OperationTimeout = timeout }, async clerk =>
        {
            LimitReplies(bytesPerSecond: 1_000_000);
            var began = _world.Scheduler.NowTicks;
            var scans = Enumerable.Range(0, Requests).Select(_ => clerk.ScanAsync("large").AsTask());

            await Assert.ThrowsAnyAsync<ClerkException>(() => Task.WhenAll(scans));

            Assert.InRange(TimeSpan.FromTicks(_world.Scheduler.NowTicks - began), timeout, 1.02 * timeout);
        });
    }

    [Fact]
    public void A_client_that_takes_no_replies_holds_little_memory_and_loses_its_connection()
    {
        Start();
        var client = Client("c1");
        client.Send(KvRequest.Scan(new KvScan()), ReadConsistency.Stale, Requests);
        Assert.True(_world.RunUntil(() => client.Replies > 0, TimeSpan.FromSeconds(1)));
        client.Node.Pause();

        _world.RunFor(TimeSpan.FromSeconds(1));
        Assert.InRange(_server!.Node.Memory.BytesOf(MemoryUse.Connections), 2_000_000, 3_000_000);
        _world.RunFor(2 * new RpcOptions().StallTimeout);
        Assert.Equal(0, _server.Node.Memory.BytesOf(MemoryUse.Connections));
        Assert.Equal(0, _server.Reads.LongReads);
    }

    private void LimitReplies(int bytesPerSecond)
    {
        var link = _world.Network.Link(0, 1);
        link.Conditions = link.Conditions with { BytesPerSecond = bytesPerSecond };
    }

    private void RunClerk(ClerkOptions options, Func<Clerk, Task> test)
    {
        Start();
        Task? run = null;
        _world.AddNode("clerk", platform => run = RunAsync(platform)).Start();
        Assert.True(_world.RunUntil(() => run is { IsCompleted: true }, TimeSpan.FromMinutes(5)));
        run!.GetAwaiter().GetResult();

        async Task RunAsync(NodePlatform platform)
        {
            using var clerk = new Clerk(platform, options);
            await test(clerk);
        }
    }

    private long Answered()
    {
        var answered = 0L;
        foreach (var count in _server!.Operations.Measure())
            answered += count.Value;
        return answered;
    }

    private void Start()
    {
        var disk = new SimStorage(_world.Scheduler, _world.Decisions.Stream(Concern.Disk));
        var node = _world.AddNode(_self.Address, platform => _ = StartAsync(platform), disk);
        node.Start();
        Assert.True(_world.RunUntil(
            () => _server is { Replica.Raft.Role: Role.Leader }, TimeSpan.FromSeconds(5)));
        var isStored = false;
        node.Post(async () =>
        {
            var session = (await _server!.ExecuteAsync(Command(KvRequest.OpenSession, new(9), 1))).Result.Session!;
            await _server.ExecuteAsync(Command(KvRequest.Put("large", new byte[300_000]), session.Client, 1));
            await _server.ExecuteAsync(Command(KvRequest.Put("small", new byte[1]), session.Client, 2));
            isStored = true;
        });
        Assert.True(_world.RunUntil(() => isStored, TimeSpan.FromSeconds(5)));
    }

    private static KvCommand Command(KvRequest request, ClientId client, ulong number) =>
        new(request, client, new(number), new(1));

    private async Task StartAsync(NodePlatform platform) => _server = await KvServer.StartAsync(
        new KvServerOptions
        {
            ClusterId = "c",
            Address = _self.Address,
            Replica = new ReplicaOptions
            {
                FirstStart = FirstStart.Founds(new Configuration([_self])),
                Raft = new RaftOptions { Id = _self.Id },
            },
        },
        platform);

    private PipeliningClient Client(string name)
    {
        var client = new PipeliningClient();
        var node = _world.AddNode(name, platform => client.Connect(platform, _self.Address));
        client.Node = node;
        node.Start();
        Assert.True(_world.RunUntil(() => client.IsWelcome, TimeSpan.FromSeconds(5)));
        return client;
    }

    private sealed class PipeliningClient : IConnectionHandler
    {
        private readonly FrameReader _reader = new(Frame.DefaultMaxBodyBytes);
        private IConnection? _connection;

        public SimNode Node { get; set; } = null!;

        public bool IsWelcome { get; private set; }

        public int Replies { get; private set; }

        public async void Connect(NodePlatform platform, string address)
        {
            _connection = (await platform.Network.ConnectAsync(address, default)).Connection!;
            _connection.Start(this);
            _connection.Send(new RpcIdentity("c", NodeId.None).Introduce(default).Write(new FrameWriter()));
        }

        /// <summary>Sends the same request many times in one piece.</summary>
        public void Send(KvRequest request, ReadConsistency consistency, int count) => Node.Post(() =>
        {
            var bytes = new List<byte>();
            for (var number = 1; number <= count; number++)
            {
                var command = Command(request, default, 1) with { Consistency = consistency };
                Assert.True(CommandCodec.TryWrite(new FrameWriter(), (ulong)number, command, out var frame, out _));
                bytes.AddRange(frame);
            }

            Assert.True(_connection!.Send(bytes.ToArray()));
        });

        public void Received(ReadOnlySpan<byte> bytes)
        {
            while (_reader.TryRead(ref bytes, out var frame))
            {
                if (frame.Kind == FrameKind.HelloReply)
                    IsWelcome = true;
                else
                    Replies++;
            }
        }

        public void Closed(string reason) => Assert.Fail(reason);
    }
}
