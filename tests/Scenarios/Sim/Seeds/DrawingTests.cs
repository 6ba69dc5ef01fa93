using RaftKv.Sim;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using RaftKv.Wire;
using Xunit;

namespace RaftKv.Scenarios.Seeds;

/// <summary>The settings that the seeds of a sweep draw. No seed runs here.</summary>
public sealed class DrawingTests
{
    private static readonly Dictionary<string, Func<SeedConfiguration, bool>> _features = new()
    {
        ["etcd"] = seed => seed.Etcd is not null,
        ["every operation"] = seed => seed.Operations is not null,
        ["class"] = seed => seed.HostsClass is true,
        ["operator"] = seed => seed.Operator is not null,
        ["shards"] = seed => seed.Shards > 0,
        ["side groups"] = seed => seed.SideGroups > 0,
        ["Clerk users"] = seed => seed.Operations is { HasUsers: true },
        ["etcd users"] = seed => seed.Etcd is { Mix.Users: > 0 },
        ["members"] = seed => seed is { ClusterFaults.MembershipEvery.Ticks: > 0 }
            or { Etcd.ChangesMembers: true } or { Operations.ChangesMembers: true },
        ["lost disk"] = seed => seed.ClusterFaults.DiskLossAfter.Ticks > 0,
        ["upgrades"] = seed =>
            seed.ClusterFaults.UpgradesFrom > 0 || seed.Operator?.FirstProtocol < ProtocolVersions.Supported.Newest,
        ["two voters"] = seed => seed.Nodes == 2,
        ["read leases"] = seed => seed.Raft.LeaseReads,
        ["values on disk"] = seed => seed.Storage.ValuesOnDisk != 0,
        ["frequent snapshots"] = seed => seed.Storage.SnapshotEveryEntries <= 10,
        ["snapshot rate"] = seed => seed.Raft.SnapshotBytesPerSecond > 0,
        ["short sessions"] = seed => seed.Storage.Limits.SessionTimeout.TotalSeconds <= 3,
        ["full store"] = seed =>
            seed is { Storage.Limits.MaxStoreBytes: > 0 } or { Etcd.Space.QuotaBytes: > 0 } or { Class.RoomBytes: > 0 },
        ["full heap"] = seed => seed.ClusterFaults.FullHeapEvery.Ticks > 0,
        ["hanging disks"] = seed => seed.Faults.DiskHangEvery.Ticks > 0,
        ["late applying"] = seed => seed.ClusterFaults.LateApplyEvery.Ticks > 0,
        ["far server"] = seed => seed.ClusterFaults.FarLatency.Ticks > 0,
        ["rivals"] = seed => seed.ClusterFaults.RivalPercent > 0,
        ["lasting partition"] = seed => seed.ClusterFaults.LosesLinksForGood,
    };

    /// <summary>Features that never meet. Checks/README.md of the simulator gives the reasons.</summary>
    private static readonly Dictionary<string, string[]> _apart = new()
    {
        ["etcd"] = ["every operation", "class", "shards", "side groups", "Clerk users"],
        ["etcd users"] = ["every operation", "class", "shards", "side groups", "Clerk users"],
        ["class"] = ["every operation", "shards", "side groups", "Clerk users"],
        ["shards"] = ["side groups", "Clerk users", "members", "lost disk", "lasting partition"],
        ["side groups"] = ["Clerk users", "lost disk", "lasting partition"],
        ["operator"] = ["side groups", "members", "lost disk", "rivals", "lasting partition"],
        ["two voters"] = ["lost disk", "lasting partition"],
    };

    [Fact]
    public void A_seed_draws_its_kind_first_and_each_setting_once()
    {
        for (var seed = 1UL; seed <= 1000; seed++)
        {
            var choose = new Recording(new Decisions(seed).Stream(Concern.Configuration));

            SeedKinds.Draw(choose);

            Assert.Equal("kind", choose.Sites[0]);
            // All sizes share a name, and so do the keys that users may not touch.
            var settings = choose.Sites.Where(site => site is not ("size" or "key"));
            Assert.DoesNotContain(settings.CountBy(site => site), drawn => drawn.Value > 1);
        }
    }

    [Fact]
    public void Any_two_features_meet()
    {
        var seeds = Enumerable.Range(1, 5000).Select(seed => Schedule.Of((ulong)seed).Configuration).ToArray();

        var strangers =
            from one in _features
            from other in _features
            where !AreApart(one.Key, other.Key) && !AreApart(other.Key, one.Key)
            where seeds.Count(seed => one.Value(seed) && other.Value(seed)) < 3
            select $"{one.Key} and {other.Key}";

        Assert.Empty(strangers);
    }

    private static bool AreApart(string one, string other) => _apart.GetValueOrDefault(one, []).Contains(other);

    private sealed record Recording(IDecisions Inner) : IDecisions
    {
        public List<string> Sites { get; } = [];

        public int Choose(string site, int exclusiveMax)
        {
            Sites.Add(site);
            return Inner.Choose(site, exclusiveMax);
        }

        public ulong Bits(string site) => Inner.Bits(site);
    }
}
