using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Rpc;
using Xunit;

namespace RaftKv.Rigs;

/// <summary>
/// A server n1 of cluster "c" at address "one" that records its requests, and the objects to reach it.
/// </summary>
internal sealed class RpcWorld : IDisposable
{
    public static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly SynchronizationContext? _before = SynchronizationContext.Current;

    public RpcWorld(RpcOptions? options = null, ILoggerFactory? logging = null, string cluster = "c")
    {
        Options = options ?? new RpcOptions();
        var loop = new InlineLoop();
        SynchronizationContext.SetSynchronizationContext(loop);
        Platform = new NodePlatform(loop, Time, Network, null!, new NoChance(), logging ?? NullLoggerFactory.Instance);
        Server = Listen(cluster);
    }

    public RpcOptions Options { get; }

    public FakeTimeProvider Time { get; } = new();

    public MemoryNetwork Network { get; } = new();

    public NodePlatform Platform { get; }

    public RpcServer Server { get; }

    public ulong Founding { get; set; }

    public List<(KvCommand Command, RpcReply Reply)> Commands { get; } = [];

    public List<Message> Messages { get; } = [];

    /// <summary>The dialling end of the newest connection.</summary>
    public MemoryConnection Connection => Network.Dialled[^1];

    public RpcChannel Channel(string cluster = "c", int expected = 0) =>
        new(Platform, new RpcIdentity(cluster, NodeId.None), "one", new NodeId(expected), Options);

    public PeerLink Link(int from = 2, int expected = 1, ulong founding = 0) => new(
        Platform, new RpcIdentity("c", new NodeId(from)) { Founding = founding }, new NodeId(expected), "one", Options);

    /// <summary>Opens a connection on which no message has been sent, and returns the client's end.</summary>
    public MemoryConnection Stranger() =>
        (MemoryConnection)Network.ConnectAsync("one", CancellationToken.None).AsTask().Now().Connection!;

    public static KvCommand Put(int number) =>
        new(KvRequest.Put($"key{number}", "v"u8.ToArray()), new ClientId(9), new((ulong)number), new(1));

    public static KvReply Ok(string detail) => new(KvStatus.Ok, detail);

    public static Message Vote(int from = 2, int to = 1) =>
        new(new NodeId(from), new NodeId(to), new Term(3), 4, new RequestVote(new LogIndex(5), new Term(2)));

    /// <summary>Opens sessions at once. All other requests wait for the test.</summary>
    /// <summary>Starts another server at the same address.</summary>
    public RpcServer Listen(string cluster = "c")
    {
        var self = new RpcIdentity(cluster, new NodeId(1));
        var server = new RpcServer(Platform, self, "one", Options)
        {
            Founding = () => Founding,
            IsMember = static id => id.Value <= 5,
        };
        return TestService.On(server, OnCommand, Messages.Add);
    }

    private void OnCommand(KvCommand command, RpcReply reply)
    {
        if (command.Operation == KvOperation.OpenSession)
            reply.Send(new KvReply(new KvResult(KvStatus.Ok) { Session = new(new(7), TimeSpan.FromHours(1)) }));
        else
            Commands.Add((command, reply));
    }

    /// <summary>Call this in the test itself. After a constructor, xunit hides the loop in its own context.</summary>
    public Clerk NewClerk(ClerkOptions options, INetwork? network = null)
    {
        SynchronizationContext.SetSynchronizationContext(Platform.Loop);
        return new Clerk(Platform with { Network = network ?? Platform.Network }, options);
    }

    public void Dispose()
    {
        Server.Dispose();
        SynchronizationContext.SetSynchronizationContext(_before);
    }

    /// <summary>The loop of the test's own thread. It runs posted work at once.</summary>
    private sealed class InlineLoop : NodeLoop
    {
        public override bool IsCurrent => true;

        public override bool IsStopped => false;

        public override void Post(SendOrPostCallback d, object? state) => d(state);
    }

    private sealed class NoChance : IEntropy
    {
        public int Below(int exclusiveMax) => exclusiveMax - 1;

        public ulong NextUInt64() => 0;
    }
}

internal static class Completed
{
    /// <summary>Returns the result of a task that must already be complete.</summary>
    public static T Now<T>(this Task<T> task)
    {
        Assert.True(task.IsCompleted, "The task has not completed.");
        return task.GetAwaiter().GetResult();
    }
}
