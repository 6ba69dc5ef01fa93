using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Rpc;
using RaftKv.Scenarios.Etcd.Users;
using RaftKv.Scheduling;
using Xunit;

namespace RaftKv.Scenarios.Server;

/// <summary>The rules for writes that wait before the log. A value takes 200 ms on the leader's links.</summary>
public sealed class BacklogTests
{
    private const int BytesPerSecond = 50_000;
    private const int ValueBytes = 10_000;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_write_counts_in_the_account_until_its_caller_goes(bool isInNode) => BacklogLab.Run(async lab =>
    {
        var load = await BeginBacklogAsync(lab, rounds: 1);
        var node = lab.Leader.Node;
        var options = new ClerkOptions { ClusterId = node.Options.ClusterId, Endpoints = [node.Options.Address] };
        // A new Clerk first needs a session.
        using var caller = new CancellationTokenSource(Rig.Ms(isInNode ? 4500 : 500), lab.Rig.Platform.Time);
        var put = isInNode
            ? LabCluster.OnAsync(lab.Leader, PutInNodeAsync)
            : lab.PutAsync("dropped", ValueBytes, caller.Token);
        var later = lab.WriteAsync(writers: 20, rounds: 1, ValueBytes);
        await lab.Rig.UntilAsync(() => lab.Leader.Queue.Count >= 10, Rig.Moment);
        Assert.InRange(node.Memory.BytesOf(MemoryUse.Requests), lab.Leader.Queue.Count * ValueBytes, 30 * ValueBytes);

        await Assert.ThrowsAsync<ClerkOutcomeUnknownException>(() => put);
        await load;
        await later;
        await lab.PutAsync("last", ValueBytes);

        Assert.Null(lab.Leader.StateMachine.Read("dropped"));
        Assert.Equal(0, node.Memory.BytesOf(MemoryUse.Requests));

        async Task<KvResult> PutInNodeAsync()
        {
            // The Clerk stays open, because the end of its session would also keep the write out.
            var clerk = Clerk.InNode(node.Platform, options, node.Options.Address, lab.Leader.ExecuteAsync);
            return await clerk.ExecuteAsync(KvRequest.Put("dropped", new byte[ValueBytes]), caller.Token);
        }
    });

    [Fact]
    public void The_attempts_of_a_waiting_write_share_one_entry() => BacklogLab.Run(async lab =>
    {
        var session = (await ExecuteAsync(LabCluster.Command(KvRequest.OpenSession) with { ClientId = new(7) }))
            .Result.Session!;
        var put = LabCluster.Command(KvRequest.Put("k", new byte[ValueBytes])) with { ClientId = session.Client };
        _ = await BeginBacklogAsync(lab, rounds: 1);
        var lastIndex = lab.Leader.Replica.Raft.LastIndex;

        var first = ExecuteAsync(put);
        var retry = ExecuteAsync(put);

        Assert.Equal(KvStatus.Unknown, (await first).Status);
        Assert.Equal(1, lab.Leader.Queue.Count);
        Assert.Equal(KvStatus.Ok, (await retry).Status);
        Assert.Equal(lastIndex.Next, lab.Leader.Replica.Raft.LastIndex);

        Task<KvReply> ExecuteAsync(KvCommand command) =>
            LabCluster.OnAsync(lab.Leader, () => lab.Leader.ExecuteAsync(command).AsTask());
    });

    [Fact]
    public void A_flood_of_small_writes_starves_neither_large_ones_nor_locks() => BacklogLab.Run(async lab =>
    {
        var lease = await lab.Clerk.GrantLeaseAsync(TimeSpan.FromMinutes(1));
        lab.LimitLinks(BytesPerSecond);
        _ = lab.WriteAsync(writers: 200, rounds: 4, bytes: 1000);
        await lab.Rig.SleepAsync(Rig.Ms(6000));
        Assert.InRange(lab.Leader.Queue.Count, 150, 200);

        var large = lab.PutAsync("large", ValueBytes);
        var owner = lab.Clerk.ExecuteAsync(KvRequest.Put("lock", "me") with { Lease = lease.Id }).AsTask();

        await lab.Rig.UntilAsync(() => large.IsCompletedSuccessfully && owner.IsCompletedSuccessfully, Rig.Ms(1000));
    });

    [Fact]
    public void Nothing_waits_when_the_backlog_has_ended() => BacklogLab.Run(async lab =>
    {
        await await BeginBacklogAsync(lab, rounds: 2);
        await lab.Rig.SleepAsync(Rig.Ms(1000));
        var lastIndex = lab.Leader.Replica.Raft.LastIndex;

        _ = lab.WriteAsync(writers: 20, rounds: 1, ValueBytes);

        await lab.Rig.UntilAsync(() => lab.Leader.Replica.Raft.LastIndex == lastIndex + 20, Rig.Moment);
        Assert.Equal(0, lab.Leader.Node.Rpc.RefusalCounts[RefusalCause.WriteQueue]);
    });

    [Fact]
    public void The_window_follows_a_round_trip_that_grows_during_a_backlog() => BacklogLab.Run(async lab =>
    {
        _ = await BeginBacklogAsync(lab, rounds: 100);
        await lab.Rig.SleepAsync(Rig.Ms(5000));

        lab.LimitLinks(100 * BytesPerSecond, roundTripMs: 180);

        await lab.Rig.UntilAsync(() => !lab.Leader.Replica.Raft.HasFullLinks, Rig.Ms(15_000));
        Assert.Same(lab.Leader, lab.Cluster.Leader);
    });

    [Fact]
    public void The_check_of_commits_passes_until_the_commit_index_stands() => BacklogLab.Run(async lab =>
    {
        _ = await BeginBacklogAsync(lab, rounds: 2);
        Assert.Null(await ProblemAsync());

        lab.SlowDisks(lab.Followers, flushMs: 60_000);
        await lab.Rig.SleepAsync(Rig.Ms(1000));

        Assert.Contains("has waited for a majority", await ProblemAsync());

        async Task<string?> ProblemAsync() => (await LabCluster.OnAsync(lab.Leader, lab.Leader.Node.Health.CheckAsync))
            .Results.Single(result => result.Check == "commit").Problem;
    });

    [Theory]
    [InlineData(1, 0)]
    [InlineData(10, 2)]
    public void A_lasting_backlog_is_logged_twice_a_minute(int rounds, int warnings) => BacklogLab.Run(async lab =>
    {
        await await BeginBacklogAsync(lab, rounds);

        Assert.Equal(warnings, lab.Rig.Lines.Count(line => $"{line}".Contains("has had full links")));
        Assert.Same(lab.Leader, lab.Cluster.Leader);
    });

    [Fact]
    public void A_follower_with_less_of_a_full_link_takes_over_the_waiting_writes() => BacklogLab.Run(async lab =>
    {
        var load = await BeginBacklogAsync(lab, rounds: 3);
        var successor = lab.Followers[0];
        lab.LimitLink(successor, BytesPerSecond * 2 / 3);
        await lab.Rig.SleepAsync(Rig.Ms(6000));

        var status = await LabCluster.OnAsync(
            lab.Leader, () => lab.Leader.Replica.TransferAsync(successor.Replica.Raft.Id));

        Assert.Equal(TransferStatus.Done, status);
        await lab.Rig.UntilAsync(() => load.IsCompletedSuccessfully, Rig.Ms(1000));
        Assert.Same(successor, lab.Cluster.Leader);
    });

    [Fact]
    public void A_waiting_write_is_denied_when_its_permission_ends() => UsersLab.Run(async lab =>
    {
        await lab.AddUserAsync("alice", UsersLab.Owns("k"));
        lab.MaxUncommittedBytes = 5 * ValueBytes;
        await lab.RestartFromSnapshotAsync();
        var root = await lab.ConnectAsync("root");
        var alice = await lab.ConnectAsync("alice");
        await root.PutAsync("bulk", "");
        await alice.PutAsync("k", "");
        await lab.AsRootAsync(new PutRequest { Key = UsersLab.Bytes("bulk") });
        lab.Rig.Host.DiskFaults.LeastFlushTime = Rig.Ms(50);
        var value = new string('v', ValueBytes);
        var bulk = Task.WhenAll(Enumerable.Range(0, 40).Select(async _ => await root.PutAsync("bulk", value)));
        await lab.Rig.SleepAsync(Rig.Ms(40));
        var ofClerk = alice.PutAsync("k", value).AsTask();
        var ofEtcd = lab.Begin(new PutRequest { Key = UsersLab.Bytes("k"), Value = UsersLab.Bytes(value) }, "alice");

        await lab.AsRootAsync(new AuthUserRevokeRoleRequest { Name = "alice", Role = "alice" });

        await Assert.ThrowsAsync<KvRejectedException>(() => ofClerk);
        Assert.Equal("etcdserver: permission denied", (await ofEtcd.End)?.Message);
        await bulk;
        Assert.Equal(0, lab.Server.StateMachine.Read("k")?.Length);
    });

    /// <summary>Fills the links for four seconds in each round, and returns after the first second.</summary>
    /// <returns>The writers.</returns>
    private static async Task<Task> BeginBacklogAsync(BacklogLab lab, int rounds)
    {
        lab.LimitLinks(BytesPerSecond);
        var load = lab.WriteAsync(writers: 20, rounds, ValueBytes);
        await lab.Rig.SleepAsync(Rig.Ms(1000));
        return load;
    }
}
