using FsCheck.Xunit;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Rpc;
using RaftKv.Wire;
using Xunit;

namespace RaftKv.Scenarios.Server;

/// <summary>One member has an older protocol. Under faults, a leader that refuses too much only looks slow.</summary>
public sealed class OlderMemberProperties
{
    private static readonly KvKey _lowKey = new([0, 1]);

    public enum Feature
    {
        LowKey, NegativeLease, HiddenRange, PastAfterWrite, CompareOfWritten, CompareOfOther, CompareBeforeWrite,
    }

    [Property(MaxTest = 50, EndSize = 20)]
    public void A_request_waits_exactly_if_the_member_cannot_apply_it(byte release, Use[] uses) => Rig.Run(async rig =>
    {
        var protocol = 1 + (release % ProtocolVersions.WithAllKeys);
        var leader = (await StartAsync(rig, protocol)).Leader;
        Assert.Equal(protocol >= ProtocolVersions.WithHistory, leader.StateMachine.HasHistory);
        foreach (var (request, needed) in uses.Select(RequestOf))
        {
            // The command has no session, so it passes through the log, and then changes nothing.
            var reply = await leader.ExecuteAsync(LabCluster.Command(request));

            Assert.Equal(protocol < needed, reply.Status == KvStatus.Busy);
            var last = leader.Replica.Raft.Log[leader.Replica.Raft.LastIndex];
            if (last.Kind == EntryKind.Command)
                Assert.InRange(last.Data.Span[0], 1, NewestCommandOf(protocol));
        }
    });

    [Property(MaxTest = 30, EndSize = 10)]
    public void A_new_channel_withholds_what_the_member_would_misread(byte release, Use[] uses) => Rig.Run(async rig =>
    {
        var protocol = 1 + (release % ProtocolVersions.WithAllKeys);
        var cluster = await StartAsync(rig, protocol);
        var self = cluster.Leader.Node.AsClient;
        foreach (var (request, needed) in uses.Select(RequestOf))
        {
            using var channel = new RpcChannel(rig.Platform, self, cluster.AddressOf(1), NodeId.None, new());

            var result = await channel.CallAsync(LabCluster.Command(request), Rig.Moment, default);

            var isWithheld = needed == ProtocolVersions.WithAllKeys && protocol < needed;
            Assert.Equal(isWithheld ? RpcOutcome.NotSent : RpcOutcome.Replied, result.Outcome);
        }
    });

    [Theory]
    [InlineData(ProtocolVersions.WithHistory, false)]
    [InlineData(ProtocolVersions.WithEtcdRules, true)]
    public void The_log_has_forbidden_keys_only_if_all_can_read_them(int protocol, bool hasKeys) => Rig.Run(async rig =>
    {
        var leader = (await StartAsync(rig, protocol)).Leader;

        await leader.ExecuteAsync(LabCluster.Command(KvRequest.RevokeLease(1) with { Forbidden = [KvScan.Of("b")] }));

        var raft = leader.Replica.Raft;
        Assert.Equal(hasKeys, KvCommand.Decode(raft.Log[raft.LastIndex].Data).Request.Forbidden is [_]);
    });

    [Fact]
    public void A_deletion_waits_if_a_member_has_gone_back_and_would_miss_a_key() => Rig.Run(async rig =>
    {
        var cluster = await StartAsync(rig, ProtocolVersions.WithAllKeys);
        await using var clerk = cluster.NewClerk();
        await clerk.PutAsync(_lowKey, "v");
        cluster.Configure = options => options with { Versions = new(1, ProtocolVersions.WithEtcdRules) };
        await cluster.StopAsync(1);
        await cluster.StartAsync(1);
        await rig.SleepAsync(LabCluster.ElectionTimeout);

        var deletion = RequestOf(new Use(Feature.HiddenRange, IsElse: false, IsNested: false)).Request;

        Assert.Equal(KvStatus.Busy, (await cluster.Leader.ExecuteAsync(LabCluster.Command(deletion))).Status);
    });

    private static int NewestCommandOf(int protocol) =>
        protocol switch { ProtocolVersions.WithAllKeys => 7, ProtocolVersions.WithEtcdRules => 6, _ => 5 };

    /// <summary>The older member starts first: the history does not wait for one that is unknown.</summary>
    private static async Task<LabCluster> StartAsync(Rig rig, int protocol)
    {
        var cluster = new LabCluster(rig, 3)
        {
            Configure = usual => usual.Replica.Raft.Id.Value == 1 ? usual with { Versions = new(1, protocol) } : usual,
        };
        await cluster.StartAsync();
        if (cluster.Leader == cluster.Servers[0])
            await cluster.Leader.Replica.TransferAsync();
        await rig.SleepAsync(LabCluster.ElectionTimeout);
        await cluster.SettleAsync();
        return cluster;
    }

    /// <summary>A request of the etcd API, and the protocol that all members need for it.</summary>
    private static (KvRequest Request, int Protocol) RequestOf(Use use)
    {
        var put = KvRequest.Put("b", "v");
        var deletion = KvRequest.DeleteRange(new() { From = "b", To = "c" });
        var hidden = AllKeysRules.Hide(KvRequest.DeleteRange(new() { From = _lowKey }));
        var past = KvRequest.Scan(new() { From = "a", Revision = 1 });
        var (request, protocol) = use.Feature switch
        {
            Feature.LowKey => (KvRequest.Put(_lowKey, "v"), ProtocolVersions.WithAllKeys),
            Feature.NegativeLease => (put with { Lease = -1 }, ProtocolVersions.WithAllKeys),
            Feature.HiddenRange => (hidden, ProtocolVersions.WithHistory),
            Feature.PastAfterWrite => (List(put, past), ProtocolVersions.WithEtcdRules),
            Feature.CompareOfWritten => (List(deletion, Compare("a", "d")), ProtocolVersions.WithEtcdRules),
            Feature.CompareOfOther =>
                (List(deletion, Compare("a", "b"), Compare("c", "d")), ProtocolVersions.WithHistory),
            _ => (List(Compare("a", "d"), put), ProtocolVersions.WithHistory),
        };
        return ((use.IsNested ? List(request) : request) with { IsOfEtcd = true }, protocol);

        KvRequest List(params KvRequest[] parts) =>
            KvRequest.Transact(use.IsElse ? new([], [], parts) : new([], parts, []));
    }

    private static KvRequest Compare(string from, string to)
    {
        var compare = KvCompare.Of(from, KvTarget.Version, KvRelation.Equal, 0);
        return KvRequest.Transact(new([compare with { Range = new() { From = from, To = to } }], [], []));
    }

    public sealed record Use(Feature Feature, bool IsElse, bool IsNested);
}
