using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Server;
using Xunit;
using static RaftKv.Scenarios.Etcd.Users.UsersLab;

namespace RaftKv.Scenarios.Etcd.Users;

/// <summary>A long command is applied in several turns, and may be taken back in the last one.</summary>
public sealed class PartialCommandTests
{
    private const long Lease = 7;

    [Fact]
    public void A_key_that_is_taken_back_costs_nobody_the_right_to_its_lease() => Run(async lab =>
    {
        await lab.AddUserAsync("eve", Owns("own"));
        await lab.AsRootAsync(new LeaseGrantRequest { ID = Lease, TTL = 3600 });
        await using var root = await lab.ConnectAsync("root");
        foreach (var keys in Enumerable.Range(0, 2000).Chunk(100))
            await root.ExecuteAsync(KvRequest.Transact(new([], [.. keys.Select(Put)], [])));
        var verdicts = new List<bool?>();
        lab.Rig.World.Scheduler.CallbackEnded += _ =>
        {
            if (lab.Server.Replica.State.Stage == StateStage.Applying)
                verdicts.Add(lab.Server.Node.Access!.Permits("eve", KvRequest.RenewLease(Lease)));
        };
        KvRequest[] parts =
        [
            KvRequest.Put("foreign", default) with { Lease = Lease },
            KvRequest.DeleteRange(new KvScan { Prefix = "k" }),
            KvRequest.Put("missing", default) with { KeepValue = true },
        ];

        await Assert.ThrowsAsync<RaftKv.Client.KvRejectedException>(
            async () => await root.ExecuteAsync(KvRequest.Transact(new([], parts, []))));

        Assert.Contains(null, verdicts);
        Assert.DoesNotContain(false, verdicts);

        static KvRequest Put(int number) => KvRequest.Put($"k{number}", default);
    });
}
