using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Server;
using RaftKv.Sim.Workload;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Counts what requests cost a calm cluster: entries, turns and work of the leader. Then one member's state goes wrong,
/// and the leader must name that member.
/// </summary>
internal sealed class ServerDrill(Rig rig)
{
    private static readonly TimeSpan _comparison = TimeSpan.FromMinutes(1);
    private static readonly KvCommand _get = LabCluster.Command(KvRequest.Get("k"));

    private readonly LabCluster _cluster = new(rig, 3)
    {
        Configure = options => options with
        {
            KeyValue = new() { CompareStatesEvery = _comparison, Sizes = new() { ExpiredKeys = 1 } },
            Rpc = new() { Sizes = new() { ReplyBytesPerTurn = 2500, WaitingReplies = 3 } },
        },
    };

    private Raft Raft => _cluster.Leader.Replica.Raft;

    public async Task RunAsync()
    {
        await _cluster.StartAsync();
        await using var clerk = _cluster.NewClerk();
        await clerk.PutAsync("k", new byte[1024]);
        await CountEntriesAsync();
        await RefuseLargeCommandAsync();
        ReadInTurns();
        await ReplyInTurnsAsync();
        await ExpireAsync(clerk);
        await new BackupDrill(rig, _cluster).RunAsync(clerk);
        await RestartAsync(_cluster.Follower.Replica.Raft.Id.Value);
        await new HistoryDrill(rig).RunAsync(_cluster.Leader.Memory);
        await CompareAsync();
    }

    private async Task CountEntriesAsync()
    {
        foreach (var consistency in Enum.GetValues<ReadConsistency>())
            await RepeatAsync(
                _get with { Consistency = consistency }, entries: consistency == ReadConsistency.Log ? 3 : 0);
        var opened = await _cluster.Leader.ExecuteAsync(LabCluster.Command(KvRequest.OpenSession));
        var own = _get with { ClientId = opened.Result.Session!.Client };
        await RepeatAsync(own with { Request = KvRequest.KeepAlive }, entries: 3);
        for (var rounds = 0; rounds < 2; rounds++)
            await RepeatAsync(own with { Request = KvRequest.Delete("absent") }, entries: 1);
        var metrics = ServerMetrics.Read(_cluster.Leader);
        rig.Equal("the retries in progress", metrics["raftkv_client_retries_total under_way"], 4L);
        rig.Equal("the later ones", metrics["raftkv_client_retries_total applied"], 1L);
        rig.Equal("the unknown outcomes", metrics["raftkv_operations_total delete unknown"], 2L);
    }

    /// <summary>No follower would accept a command that does not fit into a message.</summary>
    private async Task RefuseLargeCommandAsync()
    {
        var leader = _cluster.Leader;
        var usual = leader.Replica.MaxCommandBytes;
        leader.Replica.MaxCommandBytes = 100;
        var reply = await leader.ExecuteAsync(LabCluster.Command(KvRequest.Put("k", new byte[100])));
        rig.Equal("the refusal of a large command", reply.Result.Refusal?.Reason, KvReason.CommandTooLarge);
        leader.Replica.MaxCommandBytes = usual;
    }

    private async Task RepeatAsync(KvCommand command, long entries)
    {
        var last = Raft.LastIndex;
        var calls = Enumerable.Range(0, 3).Select(_ => _cluster.Leader.ExecuteAsync(command).AsTask()).ToList();
        await rig.UntilAsync("answering three attempts", () => calls.TrueForAll(call => call.IsCompleted), Rig.Moment);
        rig.Equal($"the entries for three attempts of {command.Request}", Raft.LastIndex - last, entries);
        rig.Equal("the last answer", (await calls[^1]).Status, KvStatus.Ok);
    }

    /// <summary>The key and its KiB count as two keys, and a transaction as one more.</summary>
    private void ReadInTurns()
    {
        var server = _cluster.Follower;
        var scan = KvRequest.Scan(KvScan.Of("k"));
        var (request, cost) = rig.Any((scan, 2), (KvRequest.Transact(new([], [scan], [])), 3), (_get.Request, 1));
        var turns = new Queue<Action>();
        server.Turns.KeysPerTurn = 2 * cost;
        server.Turns.PostTurn = (turn, state) => turns.Enqueue(() => turn(state));
        var read = _get with { Request = request, Consistency = ReadConsistency.Stale };
        var calls = Enumerable.Range(0, 6).Select(_ => server.ExecuteAsync(read).AsTask()).ToList();
        for (var answered = 2; answered <= calls.Count; answered += 2)
        {
            server.Turns.Spend(keys: 1);
            rig.Equal("the number of answered reads", calls.Count(call => call.IsCompleted), answered);
            rig.Equal("that of planned turns", turns.Count, 1);
            turns.Dequeue()();
        }
    }

    /// <summary>The reads share a barrier. Up to three replies fit into a turn, and three may wait.</summary>
    private async Task ReplyInTurnsAsync()
    {
        var node = _cluster.Leader.Node;
        using var channel = new RpcChannel(rig.Platform, node.AsClient, node.Options.Address, NodeId.None, new());
        var alarm = new KvAlarm(KvAlarmKind.NoSpace, 1).ToRequest(isRaised: true);
        var ofEtcd = _get with { Request = rig.Any(alarm, _get.Request with { IsOfEtcd = true }) };
        rig.Says(
            "the answer to a client",
            (await channel.CallAsync(ofEtcd, Rig.Moment, default)).Reply?.Detail,
            "only the etcd API");

        var applying = new TaskCompletionSource();
        _cluster.Leader.Replica.Snapshots.Delay = () => applying.Task;
        _ = _cluster.Leader.ExecuteAsync(_get).AsTask();
        await rig.SleepAsync(Rig.Moment);
        var read = _get with { Consistency = ReadConsistency.ReadIndex };
        var calls = Enumerable.Range(0, 8).Select(_ => channel.CallAsync(read, Rig.Moment * 2, default)).ToList();
        await rig.SleepAsync(Rig.Moment);
        node.Rpc.Replies.Spend(node.Options.Rpc.Sizes.ReplyBytesPerTurn);
        applying.SetResult();
        ((IReplicaLoop)_cluster.Leader.Replica).ScheduleTurn();
        foreach (var (number, call) in calls.Index())
            rig.Equal(
                $"the answer to read {number}", (await call).Reply?.Status, number < 6 ? KvStatus.Ok : KvStatus.Busy);
        rig.Equal("the number of waiting replies", node.Rpc.Replies.Waiting, 0);
    }

    /// <summary>One command ends one lease here. The others must not wait for a further timer.</summary>
    private async Task ExpireAsync(Clerk clerk)
    {
        var ttl = LabCluster.ElectionTimeout;
        for (var key = 0; key < 3; key++)
        {
            var lease = await clerk.GrantLeaseAsync(ttl - (Rig.Moment * key));
            await clerk.ExecuteAsync(KvRequest.Put($"{key}", "v") with { Lease = lease.Id });
        }

        var last = Raft.LastIndex;
        await rig.SleepAsync(ttl + (ttl / 3) + Rig.Moment);
        rig.Equal("the number of leases", _cluster.Leader.StateMachine.LeaseCount, 0);
        rig.Equal("that of entries for their end", Raft.LastIndex - last, 3L);
    }

    /// <summary>
    /// Only a member at its own address may be repaired. It needs a new entry, and no trace of its log.
    /// </summary>
    private async Task RestartAsync(int id)
    {
        await _cluster.StopAsync(id);
        var self = _cluster.Founders.Members[id - 1];
        var disk = _cluster.PlatformOf(id).Disk;
        await rig.RefusesAsync<ClerkRefusedException>(
            "not a member", () => RepairAsync(self with { Address = "other" }));
        var last = Raft.LastIndex;
        rig.Require((await RepairAsync(self)).Index > last, "a repair makes no new entry");
        rig.Equal("the leader's last backup", _cluster.Leader.Node.LastBackupSeconds, 0L);

        rig.Lines.Clear();
        await _cluster.StartAsync(id);
        rig.Equal("the log of a start", string.Concat(rig.Lines), "");
        var (read, all) = _cluster.Servers[id - 1].Node.StartProgress;
        rig.Between("the bytes that a start has read", read, Math.Max(1, all / 2), all);
        await _cluster.SettleAsync();

        Task<SnapshotId> RepairAsync(Member member) => NodeRepair.RunAsync(
            SimCluster.ClusterId, member, _cluster.OptionsOf(id).Storage, disk, members: [], (others, founding) =>
            {
                rig.Equal("the cluster that a repair asks", founding, Raft.Configuration.Founding);
                var options = new ClerkOptions { ClusterId = SimCluster.ClusterId, Endpoints = others };
                return RepairSnapshot.ReadAsync(rig.Platform, options, member, founding);
            });
    }

    private async Task CompareAsync()
    {
        var odd = rig.Any(_cluster.Leader, _cluster.Follower);
        var hasWitness = !rig.OneIn(3);
        if (!hasWitness)
            _cluster.Servers.First(server => server != odd && server != _cluster.Leader).Dispose();
        odd.StateMachine.State.Revision++;
        await rig.SleepAsync(_comparison + (LabCluster.ElectionTimeout / 2));
        var alarm = new KvAlarm(KvAlarmKind.Corrupt, hasWitness ? (ulong)odd.Replica.Raft.Id.Value : 0);
        rig.Same("the alarms", _cluster.Leader.StateMachine.Alarms.Raised, [alarm]);
    }
}
