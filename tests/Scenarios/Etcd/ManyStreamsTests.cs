using System.IO.Pipelines;
using Google.Protobuf;
using RaftKv.Etcd;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.Etcd.Users;
using RaftKv.Rigs;
using RaftKv.Server;
using Xunit;
using static RaftKv.Scenarios.Etcd.Users.UsersLab;

namespace RaftKv.Scenarios.Etcd;

/// <summary>Many streams end in several turns, and many watches report their progress in several.</summary>
public sealed class ManyStreamsTests
{
    private const int Streams = 300;

    private static readonly WatchRequest _watch = new() { CreateRequest = new() { Key = Bytes("a") } };
    private static readonly WatchRequest _progress = new() { ProgressRequest = new() };

    [Theory]
    [InlineData(false, "etcdserver: no leader")]
    [InlineData(true, "etcdserver: server stopped")]
    public void Streams_end_in_turns_when_their_member_cannot_serve(bool stops, string error) => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 2) { Etcd = new() };
        await cluster.StartAsync();
        var server = cluster.Follower;
        var etcd = cluster.EtcdOf(server);
        var calls = Many(() => new LabCall(etcd, new LeaseKeepAliveRequest(), login: null, requiresLeader: true));
        var turns = await HoldTurnsAsync(rig, server);

        if (stops)
            etcd.Stop();
        else
            await cluster.StopAsync(cluster.Leader.Replica.Raft.Id.Value);
        await rig.SleepAsync(10 * LabCluster.ElectionTimeout);

        await RequireEndInTurnsAsync(rig, turns, calls.ConvertAll(call => call.End), error);
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Streams_end_in_turns_when_their_connection_drops(bool failsReads) => Run(async lab =>
    {
        using var aborted = new CancellationTokenSource();
        var crossing = new Crossing(lab.Rig.Host.Post);
        var method = lab.Etcd.Find("/etcdserverpb.Watch/Watch")!;
        var bodies = Many(() => new Pipe());
        var ends = bodies
            .Select(body => HttpCalls.NewCall(isJson: false, body.Reader, Stream.Null, aborted.Token))
            .Select(http => new HandedCall(http, crossing, crossing).RunAsync(method, lab.Etcd))
            .ToList();
        var turns = await HoldTurnsAsync(lab.Rig, lab.Server);

        Action drop = failsReads ? FailReads : aborted.Cancel;
        drop();

        await RequireEndInTurnsAsync(lab.Rig, turns, ends, "context canceled");

        void FailReads() => bodies.ForEach(body => body.Writer.Complete(new IOException()));
    });

    [Theory]
    [InlineData("/etcdserverpb.Watch/Watch")]
    [InlineData("/etcdserverpb.Lease/LeaseKeepAlive")]
    public void Idle_streams_end_without_an_exception(string path) => Run(async lab =>
    {
        var crossing = new Crossing(lab.Rig.Host.Post);
        var idle = new PipeOptions(readerScheduler: PipeScheduler.Inline, useSynchronizationContext: false);
        var calls = Many(() => HttpCalls.NewCall(isJson: false, new Pipe(idle).Reader, Stream.Null, default));
        var ends = calls.ConvertAll(
            http => new HandedCall(http, crossing, crossing).RunAsync(lab.Etcd.Find(path)!, lab.Etcd));
        await lab.Rig.SleepAsync(Rig.Moment);
        var thread = Environment.CurrentManagedThreadId;
        var thrown = 0;
        AppDomain.CurrentDomain.FirstChanceException += Count;
        try
        {
            lab.Etcd.Stop();
            Assert.All(await Task.WhenAll(ends), end => Assert.Equal("etcdserver: server stopped", end?.Message));
        }
        finally
        {
            AppDomain.CurrentDomain.FirstChanceException -= Count;
        }

        Assert.Equal(0, thrown);

        void Count(object? sender, EventArgs exception) =>
            thrown += Environment.CurrentManagedThreadId == thread ? 1 : 0;
    });

    [Theory]
    [InlineData("/etcdserverpb.Watch/Watch")]
    [InlineData("/v3electionpb.Election/Observe")]
    [InlineData("/v3lockpb.Lock/Lock")]
    public void A_call_whose_token_has_ended_gets_nothing_while_it_waits_for_its_end(string path) => Run(async lab =>
    {
        var token = await lab.LogInAsync("root", RootPassword);
        var take = new LockRequest { Name = Bytes("lock") };
        var held = await lab.AsRootAsync<LockResponse>(take);
        IMessage request = lab.Etcd.Find(path)!.Parser == WatchRequest.Parser ? _watch : take;
        var others = Many(() => lab.Begin(new LeaseKeepAliveRequest(), token: token));
        var call = new LabCall(lab.Etcd, request, new("", Token: token), path: path);
        others.AddRange(Many(() => lab.Begin(new LeaseKeepAliveRequest(), token: token)));
        var turns = await HoldTurnsAsync(lab.Rig, lab.Server);
        call.Responses.Clear();
        await using var root = await lab.ConnectAsync("root");

        await TokenSecret.ReplaceAsync(root, lab.Platform.Entropy, default);
        await lab.AsRootAsync(new PutRequest { Key = Bytes("a") });
        await lab.AsRootAsync(new PutRequest { Key = held.Key, Value = Bytes("new") });
        await lab.AsRootAsync(new UnlockRequest { Key = held.Key });

        var ends = others.Append(call).Select(each => each.End).ToList();
        await RequireEndInTurnsAsync(lab.Rig, turns, ends, "etcdserver: invalid auth token");
        Assert.Empty(call.Responses);
    });

    [Fact]
    public void The_search_for_watches_that_want_progress_takes_turns() => MeteredMember.Run(async member =>
    {
        await member.FillAsync("k", keys: 1);
        var stream = await member.CallAsync(_watch);
        for (var more = 0; more < 3 * member.Server.Turns.SliceWork; more++)
            stream.Send(_watch);
        stream.Send(new WatchRequest { CreateRequest = new() { Key = Bytes("a"), ProgressNotify = true } });
        var turns = await HoldTurnsAsync(member.Rig, member.Server);
        stream.Responses.Clear();

        await member.Rig.SleepAsync(EtcdLimits.Default.ProgressInterval);

        Assert.InRange(await RunTurnsAsync(member.Rig, turns), 3, 4);
        Assert.Single(stream.Responses);
    });

    [Fact]
    public void Requested_progress_visits_no_watch_but_follows_the_events_of_all() => MeteredMember.Run(async member =>
    {
        const int Watches = 2_000;
        await member.FillAsync("k", keys: 1);
        var stream = await member.CallAsync(_watch);
        for (var more = 1; more < Watches; more++)
            stream.Send(_watch);
        var turns = await HoldTurnsAsync(member.Rig, member.Server);
        stream.Responses.Clear();
        var before = member.Server.Turns.Total;

        stream.Send(_progress);
        await RunTurnsAsync(member.Rig, turns);
        Assert.InRange(member.Server.Turns.Total - before, 1, 100);
        // The next request gets its turn after the put has woken the watches, but before the stream hears of that.
        member.Server.Turns.Watches.Spend(member.Server.Turns.SliceWork);
        stream.Send(_progress);
        await member.CallAsync(new PutRequest { Key = Bytes("a") });
        await RunTurnsAsync(member.Rig, turns);

        var events = stream.Responses.Cast<WatchResponse>().Select(response => response.Events.Count);
        Assert.Equal([0, .. Enumerable.Repeat(1, Watches), 0], events);
    });

    private static List<T> Many<T>(Func<T> create) => [.. Enumerable.Range(0, Streams).Select(_ => create())];

    /// <summary>Lets the member become idle. From then on, the test runs the later turns of the watches.</summary>
    private static async Task<Queue<Action>> HoldTurnsAsync(Rig rig, KvServer server)
    {
        await rig.SleepAsync(Rig.Moment);
        var turns = new Queue<Action>();
        server.Turns.Watches.PostTurn = turns.Enqueue;
        return turns;
    }

    /// <returns>The number of turns.</returns>
    private static async Task<int> RunTurnsAsync(Rig rig, Queue<Action> turns, Action? afterEach = null)
    {
        for (var count = 0; ; count++)
        {
            await rig.SleepAsync(Rig.Ms(50));
            afterEach?.Invoke();
            if (!turns.TryDequeue(out var turn))
                return count;
            turn();
        }
    }

    private static async Task RequireEndInTurnsAsync(
        Rig rig, Queue<Action> turns, List<Task<EtcdException?>> ends, string error)
    {
        var open = ends.ToList();
        await RunTurnsAsync(rig, turns, () => Assert.InRange(open.RemoveAll(end => end.IsCompleted), 0, Streams / 5));
        Assert.Empty(open);
        foreach (var end in ends)
            Assert.Equal(error, (await end)?.Message);
    }
}
