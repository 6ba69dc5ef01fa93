using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Rpc;
using Xunit;

namespace RaftKv.Scenarios.Client;

/// <summary>Calls that must end without an answer of a server.</summary>
public sealed class EarlyEndTests
{
    [Fact]
    public void A_wrong_argument_is_refused_before_anything_is_sent()
    {
        using var world = new ClerkWorld();
        using var clerk = world.Clerk();
        KvRequest[] parts = [KvRequest.Get(""), KvRequest.Scan(new() { Limit = -1 }), KvRequest.KeepAlive];
        KvRequest[] requests =
        [
            .. parts,
            .. parts.Append(KvRequest.Compact(1)).Select(part => KvRequest.Transact(new([], [], [part]))),
            KvRequest.RevokeLease(-1),
            KvRequest.Transact(new([new("", "v")], [], [])),
        ];

        Assert.All(requests, request => AssertRefused(() => clerk.ExecuteAsync(request)));
        AssertRefused(() => clerk.ReadAsync(KvRequest.Delete("k"), new()));
        AssertRefused(() => clerk.GetLeaseAsync(0));
        AssertRefused(() => clerk.ReadEventsAsync(new(), 0, default));
        AssertRefused(() => clerk.TryLockAsync(""));
        AssertRefused(() => clerk.GetStatusAsync("unknown"));
        AssertRefused(() => clerk.ReadSnapshotAsync("unknown").FirstAsync());
        Assert.Empty(world.Open);

        void AssertRefused<T>(Func<ValueTask<T>> call) =>
            Assert.ThrowsAny<ArgumentException>(() => world.Within(0, call()));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Each_kind_of_call_ends_at_once_when_it_is_abandoned(bool cancels) => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 1) { HasOwnHosts = true };
        await cluster.StartAsync();
        using var clerk = cluster.NewClerk();
        await clerk.PutAsync("k", "v");
        cluster.HostOf(cluster.Leader).Pause();
        using var stop = new CancellationTokenSource();
        var removal = new MembershipRequest([new(MemberChangeKind.Remove, new NodeId(2))], WhenSettled: false);
        Task[] changes =
            [clerk.PutAsync("k", "v", stop.Token).AsTask(), clerk.Administration.AdministerAsync(removal, stop.Token)];
        Task[] others =
        [
            clerk.GetAsync("k", stop.Token).AsTask(),
            clerk.LockAsync("k", cancellationToken: stop.Token).AsTask(),
            clerk.GetMembersAsync(stop.Token).AsTask(),
            clerk.ReadSnapshotAsync("n1", stop.Token).FirstAsync(default).AsTask(),
        ];
        await rig.SleepAsync(Rig.Moment);

        if (cancels)
            stop.Cancel();
        else
            clerk.Dispose();

        await rig.UntilAsync(() => changes.Concat(others).All(call => call.IsCompleted), Rig.Moment);
        var cause = cancels ? typeof(OperationCanceledException) : typeof(ObjectDisposedException);
        foreach (var call in others)
            Assert.IsType(cause, await Record.ExceptionAsync(() => call), exactMatch: false);
        foreach (var call in changes)
        {
            var doubt = await Assert.ThrowsAsync<ClerkOutcomeUnknownException>(() => call);
            Assert.IsType(cause, doubt.InnerException, exactMatch: false);
        }
    });

    [Fact]
    public void A_call_inside_a_node_has_the_same_ends_as_one_over_a_connection() => Rig.Run(async rig =>
    {
        var silence = new TaskCompletionSource<KvReply>();
        using var connection = new RpcChannel(rig.Platform, new("c", NodeId.None), "host:1", default, new());
        using var channel = new LocalChannel(rig.Platform, _ => new(silence.Task), connection);
        using var stop = new CancellationTokenSource();
        var get = LabCluster.Command(KvRequest.Get("k"));
        var patient = channel.CallAsync(get, Rig.Moment * 2, stop.Token);

        Assert.Equal(RpcOutcome.TimedOut, (await channel.CallAsync(get, Rig.Moment, stop.Token)).Outcome);
        stop.Cancel();
        Assert.Equal(RpcOutcome.Cancelled, (await patient).Outcome);
        Assert.Equal(RpcOutcome.NotSent, (await channel.CallAsync(get, Rig.Moment, stop.Token)).Outcome);
    });
}
