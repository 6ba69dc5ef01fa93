using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Wire;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Upgrades one member step by step. At each step, the leader must accept exactly the requests that this member could
/// apply. Under faults, a leader that refuses too much only looks slow.
/// </summary>
internal sealed class ReleaseDrill(Rig rig)
{
    private const int Older = 3;

    private static readonly KvKey _lowKey = new([0, 1]);

    private readonly LabCluster _cluster = new(rig, Older);
    private int _protocol = 1 + rig.Below(ProtocolVersions.Supported.Newest);

    public async Task RunAsync()
    {
        _cluster.Configure = options => options with
        {
            Versions = options.Replica.Raft.Id.Value == Older ? new(1, _protocol) : options.Versions,
        };
        // The older member starts first, because the history does not wait for one that the leader has never met.
        for (var id = Older; id > 0; id--)
            await _cluster.StartAsync(id);
        await _cluster.SettleAsync();
        if (_cluster.Leader.Replica.Raft.Id.Value == Older)
            await _cluster.Leader.Replica.TransferAsync();
        await rig.SleepAsync(LabCluster.ElectionTimeout);
        await _cluster.SettleAsync();
        await CheckGatesAsync();
        while (_protocol < ProtocolVersions.Supported.Newest)
        {
            _protocol = rig.Any(_protocol + 1, ProtocolVersions.Supported.Newest);
            await RestartOlderAsync();
            await CheckGatesAsync();
        }

        var lives = _cluster.Servers.Select(server => server.Node.Life).ToHashSet();
        rig.Require(lives.Count == 1 && !lives.Contains(0), "the upgraded members have no common life");
        await HideLowKeysAsync();
        await new HealthPages(rig, _cluster).CheckAsync();
    }

    private async Task CheckGatesAsync()
    {
        var leader = _cluster.Leader;
        rig.Equal(
            "whether there is a history", leader.StateMachine.HasHistory, _protocol >= ProtocolVersions.WithHistory);
        for (var requests = 0; requests < 12; requests++)
        {
            var (request, needed) = Draw();
            // The command has no session, so it passes through the log, and then changes nothing.
            var reply = await leader.ExecuteAsync(LabCluster.Command(request with { IsOfEtcd = true }));
            rig.Equal(
                $"whether {request} waits for protocol {_protocol}", reply.Status == KvStatus.Busy, _protocol < needed);
            var last = leader.Replica.Raft.Log[leader.Replica.Raft.LastIndex];
            var newest = _protocol switch
            {
                ProtocolVersions.WithAllKeys => 7,
                ProtocolVersions.WithEtcdRules => 6,
                _ => 5,
            };
            if (last.Kind == EntryKind.Command)
                rig.Between($"the version of {request} for protocol {_protocol}", last.Data.Span[0], 1, newest);
            if (rig.OneIn(3))
                await SendToOlderAsync(request with { IsOfEtcd = true }, needed);
        }

        if (!leader.StateMachine.HasHistory)
            return;
        await leader.ExecuteAsync(LabCluster.Command(KvRequest.RevokeLease(1) with { Forbidden = [KvScan.Of("b")] }));
        var logged = KvCommand.Decode(leader.Replica.Raft.Log[leader.Replica.Raft.LastIndex].Data).Request;
        rig.Equal(
            "whether the log has the keys that a user may not delete",
            logged.Forbidden is [_],
            _protocol >= ProtocolVersions.WithEtcdRules);
    }

    /// <summary>A member goes back to an older release, whose ranges would miss a key that the store has.</summary>
    private async Task HideLowKeysAsync()
    {
        await using (var clerk = _cluster.NewClerk())
            await clerk.PutAsync(_lowKey, "v");
        _protocol = ProtocolVersions.WithEtcdRules;
        await RestartOlderAsync();
        var deletion = AllKeysRules.Hide(KvRequest.DeleteRange(new() { From = _lowKey })) with { IsOfEtcd = true };
        var reply = await _cluster.Leader.ExecuteAsync(LabCluster.Command(deletion));
        rig.Equal("the answer to a deletion that an older member would misread", reply.Status, KvStatus.Busy);
    }

    private async Task RestartOlderAsync()
    {
        await _cluster.StopAsync(Older);
        await _cluster.StartAsync(Older);
        await rig.SleepAsync(LabCluster.ElectionTimeout);
        await _cluster.SettleAsync();
    }

    /// <summary>
    /// A new channel does not know the member's release yet, and must not send what it would misread.
    /// </summary>
    private async Task SendToOlderAsync(KvRequest request, int needed)
    {
        var self = _cluster.Leader.Node.AsClient;
        using var channel =
            new RpcChannel(rig.Platform, self, _cluster.AddressOf(Older), NodeId.None, new RpcOptions());
        var result = await channel.CallAsync(LabCluster.Command(request), Rig.Moment, default);
        var isWithheld = needed == ProtocolVersions.WithAllKeys && _protocol < needed;
        rig.Equal($"the outcome of {request}", result.Outcome, isWithheld ? RpcOutcome.NotSent : RpcOutcome.Replied);
    }

    /// <summary>A request of the etcd API, and the protocol that all members need for it.</summary>
    private (KvRequest Request, int Protocol) Draw()
    {
        var put = KvRequest.Put("b", "v");
        var written = rig.Any(KvScan.Of("b"), new() { From = "b", To = "c" }, new() { From = "b" });
        var compared = rig.Any(KvScan.Of("b"), KvScan.Of("c"), new() { From = "a", To = "b" }, new() { From = "c" });
        var compare = KvCompare.Of(compared.First, KvTarget.Version, KvRelation.Equal, 0) with { Range = compared };
        var inner = KvRequest.Transact(new([compare], [], []));
        var overlaps = written.Contains(compared.First.Span);
        var toCompare = overlaps ? ProtocolVersions.WithEtcdRules : ProtocolVersions.WithHistory;
        var past = KvRequest.Scan(new() { From = "a", Revision = 1 });
        var ofAllKeys = AllKeysRules.Hide(KvRequest.DeleteRange(new() { From = _lowKey }));
        return rig.Below(9) switch
        {
            0 => (put, 1),
            1 => (Nest(KvRequest.Put(_lowKey, "v")), ProtocolVersions.WithAllKeys),
            2 => (Nest(put with { Lease = -1 }), ProtocolVersions.WithAllKeys),
            3 => (Nest(ofAllKeys), ProtocolVersions.WithHistory),
            4 => (Nest(put, Nest(past)), ProtocolVersions.WithEtcdRules),
            5 => (new KvAlarm(KvAlarmKind.NoSpace, 1).ToRequest(isRaised: false), ProtocolVersions.WithEtcdRules),
            6 => (Nest(KvRequest.Scan(written), inner, put), ProtocolVersions.WithHistory),
            _ => (Nest(KvRequest.DeleteRange(written), Nest(inner)), toCompare),
        };
    }

    /// <summary>Puts operations into either list of a transaction. A single one may stay alone.</summary>
    private KvRequest Nest(params KvRequest[] parts) => parts is [var only] && rig.OneIn(3)
        ? only
        : KvRequest.Transact(rig.OneIn(2) ? new([], parts, []) : new([], [], parts));
}
